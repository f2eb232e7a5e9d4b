//! Gives a new backup its name. It takes the place of a file only if that is its own predecessor.

use std::fs::{self, File};
use std::io::{self, BufRead, Read};

use rollcall_platform::files::new_file::NewFile;
use rollcall_platform::files::saved_file;
use rollcall_transfer::backup::origin::{Gap, Origin};
use rollcall_transfer::backup::whole_file::Check;

/// How far the first line of a file is looked for, in bytes.
const HEAD_BYTES: u64 = 1 << 20;

/// Where a backup has gone.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Placement {
    InPlace,
    /// The former file has this name now.
    Moved(String),
    /// The former file stays, and the backup has its name with `.new`.
    Beside(Gap),
}

/// What a file is to a new backup.
enum Relation {
    /// Nothing is lost with it.
    Replaceable,
    /// One of the two does not say which store it is from.
    Unknown,
    Other(Gap),
}

/// Finishes `new`, which is to be named `file`.
pub(super) fn place(new: NewFile, file: &str, origin: Option<&Origin>) -> io::Result<Placement> {
    match relation(file, origin)? {
        Relation::Replaceable => new.finish().map(|()| Placement::InPlace),
        Relation::Unknown => {
            let moved = move_aside(file)?;
            new.finish().map(|()| Placement::Moved(moved))
        }
        Relation::Other(gap) => {
            // While nobody reads the errors of a job, this is the only backup of its store.
            let beside = format!("{file}.new");
            if !matches!(relation(&beside, origin)?, Relation::Replaceable) {
                move_aside(&beside)?;
            }
            new.renamed(beside).finish().map(|()| Placement::Beside(gap))
        }
    }
}

fn relation(file: &str, new: Option<&Origin>) -> io::Result<Relation> {
    if !fs::exists(file)? || fs::metadata(file)?.len() == 0 {
        return Ok(Relation::Replaceable);
    }
    Ok(match new.zip(origin_in(file)) {
        Some((new, former)) => new
            .continues(former.position)
            .map_or_else(Relation::Other, |()| Relation::Replaceable),
        None => Relation::Unknown,
    })
}

/// `None` also for a file that cannot be read, or is no backup.
fn origin_in(file: &str) -> Option<Origin> {
    let text = saved_file::unpacked(File::open(file).ok()?).ok()?;
    let mut lines = text.take(HEAD_BYTES).split(b'\n').map_while(Result::ok);
    let line = lines.find(|line| !line.trim_ascii().is_empty())?;
    let head = line.trim_ascii().split(|byte| *byte == b'\r').next()?;
    let mut check = Check::default();
    check.take(head).and_then(|()| check.take(b"\n")).ok()?;
    check.origin().cloned()
}

/// Gives a file the first free name of `FILE.previous`, `FILE.previous.2` and so on.
fn move_aside(file: &str) -> io::Result<String> {
    let mut name = format!("{file}.previous");
    for number in 2_u64.. {
        if fs::symlink_metadata(&name).is_err() {
            break;
        }
        name = format!("{file}.previous.{number}");
    }
    fs::rename(file, &name).map(|()| name)
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn head(moment: Option<&str>) -> String {
        let store = moment.map(|moment| format!(r#","store":{{"position":"{moment}"}}"#));
        format!(
            r#"{{"format":"rollcall-backup","version":3{}}}"#,
            store.unwrap_or_default()
        ) + "\n"
    }

    #[test]
    fn no_order_of_backups_overwrites_one_that_is_not_continued() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("f").display().to_string();
        fs::write(&file, "").unwrap();
        let moved = |end: &str| Placement::Moved(format!("{file}{end}"));
        for (moment, placement) in [
            (None, Placement::InPlace),
            (Some("a@5"), moved(".previous")),
            (Some("a@6"), Placement::InPlace),
            (Some("b@1"), Placement::Beside(Gap::OtherStore)),
            (Some("b@2"), Placement::Beside(Gap::OtherStore)),
            (Some("a@4"), Placement::Beside(Gap::Later)),
            (None, moved(".previous.2")),
        ] {
            let (mut new, mut check) = (NewFile::create(&file).unwrap(), Check::default());
            new.write_all(head(moment).as_bytes()).unwrap();
            check.take(head(moment).as_bytes()).unwrap();
            assert_eq!(place(new, &file, check.origin()).unwrap(), placement);
        }
        let kept = [
            ("", None),
            (".previous", None),
            (".previous.2", Some("a@6")),
            (".new", Some("a@4")),
            (".new.previous", Some("b@2")),
        ];
        for (end, moment) in kept {
            assert_eq!(fs::read_to_string(format!("{file}{end}")).unwrap(), head(moment));
        }
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), kept.len());
    }

    #[test]
    fn a_file_keeps_its_origin_when_an_editor_has_saved_it() {
        let file = tempfile::NamedTempFile::new().unwrap();
        for end in ["\r\n", "\r"] {
            let text = format!("\u{feff}\n{}{{}}\n", head(Some("a@5"))).replace('\n', end);
            fs::write(&file, text).unwrap();
            assert_eq!(
                origin_in(file.path().to_str().unwrap())
                    .unwrap()
                    .position
                    .0
                    .position,
                5
            );
        }
    }
}
