//! The whole of a backup: the first line names the form, the last line has the number of all lines before it and their
//! SHA-256. So a file that is cut off or damaged is found out before anything changes. Editors, shells and version
//! control may change line ends, and add blanks and empty lines: these do not count.

use rollcall_wire::json;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::backup::guarded_items::GuardedItems;
use crate::backup::item::Item;
use crate::backup::left_out::LeftOut;
use crate::backup::origin::Origin;

/// Name of the form, in the first line.
const FORMAT: &str = "rollcall-backup";
/// The newest form. All forms from 1 to this one are read.
const VERSION: u32 = Form::WithKeys as u32;
/// How the last line begins.
const END: &[u8] = b"{\"end\":";
/// Longest line, in bytes. An item within the limits of a node is shorter.
const LINE_MAX: usize = 64 << 20;

/// The version of a file. A backup has the lowest one that can hold its items, so that earlier releases read it if they can.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Form {
    /// All releases read it.
    #[default]
    Plain = 1,
    /// Accounts have their times. Since 0.6.0.
    WithTimes = 2,
    /// Also has signing keys and sites. Since 0.9.0.
    WithKeys = 3,
}

/// The numbers of what a backup leaves out, for its first line.
#[derive(Clone, Copy, Debug, Default)]
pub struct Omitted {
    /// `None` unless the backup has the other accounts.
    pub n_machine_tokens: Option<u64>,
    /// Webhooks.
    pub n_webhooks: u64,
    /// Sites.
    pub n_sites: u64,
}

/// The first line.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Head {
    format: String,
    version: u32,
    #[serde(default)]
    time: String,
    #[serde(default)]
    cluster: String,
    /// Only in a backup without hashes. Earlier versions neither write nor need this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    machine_tokens_left_out: Option<u64>,
    /// Only in a backup without hashes, of a cluster with webhooks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    webhooks_left_out: Option<u64>,
    /// Only in a backup without keys, of a cluster with sites.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sites_left_out: Option<u64>,
    /// The nodes of Nacos, while a bridge runs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    bridge_to: Vec<String>,
    /// `None` before 0.10.0, and from a node without a store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    store: Option<Origin>,
}

/// The last line.
#[derive(Debug, Serialize, Deserialize)]
struct Last {
    end: End,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct End {
    /// Number of lines before this one.
    lines: u64,
    /// SHA-256 of these lines with their line ends, in hexadecimal digits.
    sha256: String,
}

/// Reason why a file is not a whole backup.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// The file is something else.
    #[error("this is no backup of Rollcall: the first line does not say so")]
    Other,
    /// The form is too new.
    #[error("the backup has form {0}, and this version reads only forms up to {VERSION}; use a newer one")]
    Newer(u32),
    /// A line cannot be read.
    #[error("the backup is damaged or wrong in line {number}: {reason}")]
    Line {
        /// Number of the line, from 1.
        number: u64,
        /// The reason.
        reason: String,
    },
    /// The end is missing.
    #[error("the backup is incomplete: its last line is missing")]
    Cut,
    /// The last line does not fit.
    #[error("the backup is damaged: its number of lines or its checksum is wrong")]
    Changed,
}

/// Counts and adds up lines.
#[derive(Debug, Default)]
struct Sum {
    lines: u64,
    hash: Sha256,
}

impl Sum {
    /// Adds a line that comes without its line end.
    fn add(&mut self, line: &[u8]) {
        self.lines += 1;
        self.hash.update(line);
        self.hash.update(b"\n");
    }

    fn end(&self) -> End {
        End {
            lines: self.lines,
            sha256: hex(&self.hash),
        }
    }
}

fn hex(hash: &Sha256) -> String {
    data_encoding::HEXLOWER.encode(&hash.clone().finalize())
}

/// Makes the lines of a backup.
#[derive(Debug, Default)]
pub struct Writer {
    sum: Sum,
    form: Form,
    bridge_to: Vec<String>,
    origin: Option<Origin>,
}

impl Writer {
    /// Begins a backup of this form.
    pub fn new(form: Form) -> Self {
        Writer {
            form,
            ..Writer::default()
        }
    }

    /// Lets the first line say that a bridge to these nodes of Nacos runs.
    #[must_use]
    pub fn with_bridge(self, bridge_to: Vec<String>) -> Self {
        Writer { bridge_to, ..self }
    }

    /// Lets the first line say which store the backup is from.
    #[must_use]
    pub fn with_origin(self, origin: Option<Origin>) -> Self {
        Writer { origin, ..self }
    }

    /// The first line. `time` is a text for people.
    pub fn head(&mut self, time: String, cluster: &str, omitted: Omitted) -> Vec<u8> {
        let mut out = Vec::new();
        let head = Head {
            format: FORMAT.into(),
            version: self.form as u32,
            time,
            cluster: cluster.into(),
            machine_tokens_left_out: omitted.n_machine_tokens,
            webhooks_left_out: Some(omitted.n_webhooks).filter(|n| *n > 0),
            sites_left_out: Some(omitted.n_sites).filter(|n| *n > 0),
            bridge_to: self.bridge_to.clone(),
            store: self.origin.clone(),
        };
        self.add(&mut out, &head);
        out
    }

    /// Appends the line of an item.
    pub fn item(&mut self, out: &mut Vec<u8>, item: &Item) {
        self.add(out, item);
    }

    /// The last line.
    pub fn end(&self) -> Vec<u8> {
        let mut out = Vec::new();
        json::value(&mut out, &Last { end: self.sum.end() });
        out.push(b'\n');
        out
    }

    fn add(&mut self, out: &mut Vec<u8>, line: &impl Serialize) {
        let start = out.len();
        json::value(out, line);
        self.sum.add(out.get(start..).unwrap_or_default());
        out.push(b'\n');
    }
}

/// Checks a backup while it passes by.
#[derive(Debug, Default)]
pub struct Check {
    /// Of the lines as a node writes them.
    sum: Sum,
    /// Of the bytes as they are, once they differ from that. Whoever edits a backup adds up these.
    as_saved: Option<Sha256>,
    /// The beginning of a line whose end has not come yet.
    line: Vec<u8>,
    /// Number of line ends so far. CRLF is one.
    n_ends: u64,
    is_after_cr: bool,
    is_whole: bool,
    left_out: LeftOut,
    guarded: GuardedItems,
    bridge_to: Vec<String>,
    origin: Option<Origin>,
}

impl Check {
    /// Takes the next bytes of the file.
    ///
    /// # Errors
    /// [`Fault`].
    pub fn take(&mut self, mut bytes: &[u8]) -> Result<(), Fault> {
        while !bytes.is_empty() {
            let end = line_end(bytes);
            let (piece, rest) = bytes.split_at(end.unwrap_or(bytes.len()));
            if self.line.len() + piece.len() > LINE_MAX {
                return Err(self.wrong(format!("it is longer than {LINE_MAX} bytes")));
            }
            self.line.extend_from_slice(piece);
            if end.is_some() {
                let line = std::mem::take(&mut self.line);
                self.take_line(&line)?;
                self.n_ends += u64::from(!(self.is_after_cr && line == b"\n"));
                self.is_after_cr = line.ends_with(b"\r");
            }
            bytes = rest;
        }
        Ok(())
    }

    /// Ends the file. Returns the number of items.
    ///
    /// # Errors
    /// [`Fault::Cut`], or what is wrong with a last line that has no line end.
    pub fn finish(&self) -> Result<u64, Fault> {
        match self.line.trim_ascii() {
            [] if self.is_whole => {}
            _ if self.is_whole => return Err(Fault::Changed),
            [first, ..] if self.sum.lines == 0 && *first != b'{' => return Err(Fault::Other),
            _ if self.sum.lines == 0 => return Err(Fault::Cut),
            rest => self.compare(&serde_json::from_slice(rest).map_err(|_| Fault::Cut)?)?,
        }
        Ok(self.n_items())
    }

    /// Number of items so far.
    pub fn n_items(&self) -> u64 {
        self.sum.lines.saturating_sub(1)
    }

    /// The credentials and webhooks of the backup, as far as it is read.
    pub fn guarded(&self) -> &GuardedItems {
        &self.guarded
    }

    /// The nodes of the Nacos to which a bridge ran at the time of the backup; empty if none did.
    pub fn bridge_to(&self) -> &[String] {
        &self.bridge_to
    }

    /// The store that the backup is from, if its first line says so.
    pub fn origin(&self) -> Option<&Origin> {
        self.origin.as_ref()
    }

    /// What the backup lacks, as far as it is read.
    pub fn left_out(&self) -> &LeftOut {
        &self.left_out
    }

    /// `saved` has its line end.
    fn take_line(&mut self, saved: &[u8]) -> Result<(), Fault> {
        let line = saved.trim_ascii();
        if line.is_empty() {
            self.add_as_saved(saved);
            return Ok(());
        } else if self.is_whole {
            return Err(Fault::Changed); // Something comes after the last line.
        } else if self.sum.lines == 0 {
            self.take_head(line)?;
        } else if is_end(line) {
            self.compare(&serde_json::from_slice(line).map_err(|error| self.wrong(error))?)?;
            self.is_whole = true;
            return Ok(());
        } else {
            let item = Item::from_line(line).map_err(|error| self.wrong(error))?;
            self.left_out.take(&item);
            self.guarded.take(self.n_items(), item);
        }
        if self.as_saved.is_some() || saved.strip_suffix(b"\n") != Some(line) {
            self.add_as_saved(saved);
        }
        self.sum.add(line);
        Ok(())
    }

    fn add_as_saved(&mut self, saved: &[u8]) {
        self.as_saved
            .get_or_insert_with(|| self.sum.hash.clone())
            .update(saved);
    }

    fn take_head(&mut self, line: &[u8]) -> Result<(), Fault> {
        let head: Head = serde_json::from_slice(line).map_err(|_| Fault::Other)?;
        self.left_out.n_machine_tokens = head.machine_tokens_left_out;
        self.left_out.n_webhooks = head.webhooks_left_out.unwrap_or_default();
        self.left_out.n_sites = head.sites_left_out.unwrap_or_default();
        self.bridge_to = head.bridge_to;
        self.origin = head.store;
        match head.version {
            _ if head.format != FORMAT => Err(Fault::Other),
            0 => Err(Fault::Other),
            1..=VERSION => Ok(()),
            version => Err(Fault::Newer(version)),
        }
    }

    fn compare(&self, Last { end }: &Last) -> Result<(), Fault> {
        let mut hashes = [Some(&self.sum.hash), self.as_saved.as_ref()]
            .into_iter()
            .flatten();
        match end.lines == self.sum.lines && hashes.any(|hash| hex(hash) == end.sha256) {
            true => Ok(()),
            false => Err(Fault::Changed),
        }
    }

    fn wrong(&self, reason: impl ToString) -> Fault {
        Fault::Line {
            number: self.n_ends + 1,
            reason: reason.to_string(),
        }
    }
}

/// The length of the first line with its CR or LF, if that line ends in these bytes. JSON escapes both inside a line.
pub fn line_end(bytes: &[u8]) -> Option<usize> {
    memchr::memchr2(b'\n', b'\r', bytes).map(|place| place + 1)
}

/// True for the last line.
pub fn is_end(line: &[u8]) -> bool {
    line.starts_with(END)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file of form 1 with an item of each kind. Never change it: every later version must read it.
    const FORM_1: &[u8] = include_bytes!("form-1.jsonl");

    fn check(file: &[u8]) -> Result<u64, Fault> {
        let mut check = Check::default();
        for piece in file.chunks(7) {
            check.take(piece)?;
        }
        check.finish()
    }

    #[test]
    fn a_file_of_form_1_is_read_and_written_as_it_is() {
        assert_eq!(check(FORM_1), Ok(10));
        let lines: Vec<_> = FORM_1.split_inclusive(|byte| *byte == b'\n').collect();
        let mut writer = Writer::default();
        let mut out = writer.head(
            "2026-11-30T00:48:49.580+00:00".into(),
            "rollcall",
            Omitted::default(),
        );
        for line in &lines[1..11] {
            let item: Item = serde_json::from_slice(line).unwrap();
            item.clone().known().unwrap();
            writer.item(&mut out, &item);
        }
        out.extend(writer.end());
        assert_eq!(
            String::from_utf8(out).unwrap(),
            String::from_utf8(FORM_1.to_vec()).unwrap()
        );
    }

    #[test]
    fn a_cut_file_is_incomplete_wherever_it_is_cut() {
        for length in 0..FORM_1.len() - 1 {
            assert_eq!(check(&FORM_1[..length]), Err(Fault::Cut), "{length}");
        }
    }

    #[test]
    fn any_changed_byte_is_found() {
        for at in 0..FORM_1.len() {
            let mut file = FORM_1.to_vec();
            file[at] ^= 1;
            assert!(check(&file).is_err(), "{at}");
        }
        let twice = [FORM_1, FORM_1].concat();
        assert_eq!(check(&twice), Err(Fault::Changed));
    }

    #[test]
    fn line_ends_and_blanks_do_not_count_and_lines_keep_their_numbers() {
        let text = std::str::from_utf8(FORM_1).unwrap();
        for end in ["\n", "\r\n", "\r", " \t\n"] {
            let saved = text.replace('\n', end);
            for file in [&saved, saved.trim_end(), &format!("{saved}{end}{end} ")] {
                assert_eq!(check(file.as_bytes()), Ok(10), "{end:?}");
                assert_eq!(
                    check(file.replace("sick", "si ck").as_bytes()),
                    Err(Fault::Changed)
                );
                let wrong = check(file.replace("{\"namespace\":{", "{").as_bytes());
                std::assert_matches!(wrong, Err(Fault::Line { number: 4, .. }), "{wrong:?}");
            }
        }
    }

    #[test]
    fn an_edited_file_may_have_the_checksum_of_its_bytes() {
        let lines = "{\"format\":\"rollcall-backup\",\"version\":1}\n{\"switch\":{\"name\":\"a\",\"value\":\"b\"}} \r\n";
        let sum = hex(&Sha256::new_with_prefix(lines));
        let file = format!("{lines}{{\"end\":{{\"lines\":2,\"sha256\":\"{sum}\"}}}}\n");
        assert_eq!(check(file.as_bytes()), Ok(1));
    }

    #[test]
    fn other_files_and_newer_forms_are_named() {
        assert_eq!(check(b"a,b,c\n"), Err(Fault::Other));
        assert_eq!(check(b"a,b,c"), Err(Fault::Other));
        assert_eq!(
            check(b"{\"format\":\"rollcall-backup\",\"version\":4}\n"),
            Err(Fault::Newer(4))
        );
        let endless = vec![b' '; LINE_MAX + 1];
        std::assert_matches!(check(&endless), Err(Fault::Line { number: 1, .. }));
    }
}
