//! What counts as a configuration in a folder. None of this needs a node.

use anyhow::Result;

use super::{Shell, write};

const CHECK: &str = "rollcall config apply conf --check --node 127.0.0.1:1";

#[tokio::test]
async fn hidden_files_and_notes_are_passed_over_and_a_mounted_config_map_is_read() -> Result<()> {
    let shell = Shell::new()?;
    for path in [
        "README.md",
        "LICENSE",
        ".git/a/b",
        "public/G/readme.txt",
        "public/G/.gitkeep",
        "public/G/Thumbs.db",
    ] {
        write(&shell, &format!("conf/{path}"), "")?;
    }
    shell.fails(CHECK, 1, "conf: it has no configuration").await?;
    // One map is mounted as the whole folder, and one as a group.
    write(&shell, "conf/..2030_01_31/test/G/a.yaml", "a: 1")?;
    write(&shell, "conf/public/H/..2030_01_31/license.yaml", "a: 1")?;
    let links = "cd conf; ln -s ..2030_01_31 ..data; ln -s ..data/test test; \
        cd public/H; ln -s ..2030_01_31 ..data; ln -s ..data/license.yaml license.yaml";
    shell.ok(links).await?;
    assert_eq!(shell.ok(CHECK).await?, "found no mistake in 2 files\n");
    Ok(())
}

#[tokio::test]
async fn each_bad_file_is_named_with_its_cause() -> Result<()> {
    let shell = Shell::new()?;
    for (path, content) in [
        ("secret", &b"s"[..]),
        ("conf/.git/config", b"token"),
        ("conf/G/shallow.yaml", b"a: 1"),
        ("conf/public/G/deep/a.yaml", b"a: 1"),
        ("conf/public/G/a b\x1b.yaml", b"a: 1"),
        ("conf/public/G/%2E%2E%2Fa", b"a: 1"),
        ("conf/public/G/%61", b"1"),
        ("conf/public/G/a", b"2"),
        ("conf/public/G/blank", b"\xef\xbb\xbf\r\n"),
        ("conf/public/G/cipher-a", b"1"),
        ("conf/public/G/gbk", b"a: 1\nb: \xc4\xe3"),
    ] {
        write(&shell, path, content)?;
    }
    let special = "cd conf/public/G; ln -s ../../../secret out; ln -s ../../.git/config hidden; ln -s gone broken; \
        ln -s . loop%; mkfifo pipe; truncate -s 10G huge";
    shell.ok(special).await?;
    let printed = shell.run(CHECK).await?;
    for line in [
        "rollcall: 14 files have a mistake",
        "conf/G/shallow.yaml: want files NAMESPACE/GROUP/DATA_ID",
        "G/deep: want files",
        ".yaml: the data id may have only",
        "G/%2E%2E%2Fa: the data id may have only",
        "G/a: it stands for the same name as conf/public/G/%61",
        "G/blank: the content is blank",
        "G/cipher-a: the configuration is encrypted",
        "G/gbk: line 2 is neither UTF-8 nor UTF-16",
        "G/out: the link leads out of the folder",
        "G/hidden: the link leads out of the folder",
        "G/broken: the link leads nowhere",
        "G/loop%: want files",
        "G/pipe: it is neither a file nor a folder",
        "G/huge: it has more than",
    ] {
        assert!(printed.error.contains(line), "no {line:?} in {printed:?}");
    }
    assert!(
        printed.code == 1 && !printed.error.contains('\x1b'),
        "{printed:?}"
    );
    Ok(())
}
