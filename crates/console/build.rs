//! Lists the files in `built/` for `include_bytes!`. `scripts/console` makes them, so a build needs no Node.

use std::fmt::Write;
use std::path::Path;
use std::{env, fs, io};

/// Adds the paths of all files below `root/dir`, relative to `root`.
fn list(root: &Path, dir: &str, paths: &mut Vec<String>) -> io::Result<()> {
    for entry in fs::read_dir(root.join(dir))? {
        let entry = entry?;
        let path = format!("{dir}{}", entry.file_name().to_string_lossy());
        match entry.file_type()?.is_dir() {
            true => list(root, &format!("{path}/"), paths)?,
            false => paths.push(path),
        }
    }
    Ok(())
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let (built, mut paths) = (Path::new("built"), Vec::new());
    if built.exists() {
        list(built, "", &mut paths)?;
    }
    paths.sort();
    let mut files = String::new();
    for path in &paths {
        let bytes = format!(r#"include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/built/", {path:?}))"#);
        writeln!(files, "File::new({path:?}, {bytes}),")?;
    }
    let table = format!("static FILES: [File; {}] = [{files}];", paths.len());
    Ok(fs::write(
        Path::new(&env::var("OUT_DIR")?).join("files.rs"),
        table,
    )?)
}
