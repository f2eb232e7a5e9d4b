//! The saved form of a source: a header, a line of JSON for each bucket, and a checksum of those lines.
//!
//! The header has the format, and the wall time of the last success with its complement. It lies within one sector and checks
//! itself, so it can be overwritten alone while the lists stay the same. Numbers are little-endian.

use std::io::{self, Write};
use std::sync::Arc;

use rollcall_api_types::site_polls::{ListsBucket, PolledService};
use rollcall_core::{Millis, RemoteNamespace};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::bucket::{Bucket, encode_instance};
use crate::error::UnusableFile;

/// Ends with the version of the format.
const MAGIC: &[u8] = b"RCSITE\x00\x01";

/// Ends a line whose rows have all their entries. 0.7.0 has saved one entry of each row under the digest of all, and reads the
/// space as a part of the JSON.
const WHOLE_LINE_END: &[u8] = b" \n";

/// What a file has.
#[derive(Debug)]
pub struct SavedLists {
    /// The time since the last success; zero if that lies in the future.
    pub age: Millis,
    /// The buckets.
    pub buckets: Vec<Bucket>,
}

/// Ties a file to its source. It differs for a new site with the name of a removed one.
pub fn file_id(source: &RemoteNamespace, site_id: u64) -> u64 {
    xxh3_64_with_seed(source.to_string().as_bytes(), site_id)
}

/// The first bytes of a file.
pub fn header(last_success: Millis) -> Vec<u8> {
    [
        MAGIC,
        &last_success.0.to_le_bytes(),
        &(!last_success.0).to_le_bytes(),
    ]
    .concat()
}

/// Writes a whole file, one bucket at a time.
///
/// # Errors
/// Those of `out`.
pub fn encode(
    file_id: u64,
    last_success: Millis,
    buckets: &[Arc<Bucket>],
    out: &mut dyn Write,
) -> io::Result<()> {
    out.write_all(&header(last_success))?;
    let mut checksum = file_id;
    for bucket in buckets {
        let services = bucket.lists.iter().map(|list| PolledService {
            group: list.group.to_string(),
            name: list.name.to_string(),
            protection: list.protection,
            instances: list.instances.iter().map(encode_instance).collect(),
            too_large: false,
        });
        // What was skipped is not saved, so its bucket must be fetched again.
        let digest = if bucket.n_skipped == 0 {
            bucket.digest
        } else {
            !bucket.digest
        };
        let mut line = serde_json::to_vec(&ListsBucket {
            index: bucket.index,
            digest: format!("{digest:x}"),
            services: services.collect(),
        })?;
        line.extend_from_slice(WHOLE_LINE_END);
        checksum = xxh3_64_with_seed(&line, checksum);
        out.write_all(&line)?;
    }
    out.write_all(&checksum.to_le_bytes())
}

/// Reads a file at the wall time `now`.
///
/// # Errors
/// [`UnusableFile`].
pub fn decode(file_id: u64, bytes: &[u8], now: Millis) -> Result<SavedLists, UnusableFile> {
    let time = bytes.strip_prefix(MAGIC).and_then(|rest| rest.first_chunk::<8>());
    let last_success = Millis(u64::from_le_bytes(*time.ok_or(UnusableFile)?));
    let body = bytes
        .strip_prefix(header(last_success).as_slice())
        .ok_or(UnusableFile)?;
    let (lines, expected) = body.split_last_chunk::<8>().ok_or(UnusableFile)?;
    let mut checksum = file_id;
    let mut buckets = Vec::new();
    for line in lines.split_inclusive(|byte| *byte == b'\n') {
        checksum = xxh3_64_with_seed(line, checksum);
        let polled = serde_json::from_slice(line).map_err(|_| UnusableFile)?;
        let mut bucket = Bucket::decode(polled).map_err(|_| UnusableFile)?;
        if !line.ends_with(WHOLE_LINE_END) {
            // No sender has this digest, so the next poll fetches the bucket again.
            bucket.digest = !bucket.digest;
        }
        buckets.push(bucket);
    }
    match checksum.to_le_bytes() == *expected {
        true => Ok(SavedLists {
            age: now.since(last_success),
            buckets,
        }),
        false => Err(UnusableFile),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: &str = concat!(
        r#"{"index":945,"digest":"ab","services":[{"group":"g","name":"s","protection":0.5,"instances":["#,
        r#"{"ip":"10.0.0.1","port":80,"cluster":"c","weight":1.0,"enabled":true,"healthy":false,"#,
        r#""metadata":{"k":"v"},"id":"i","persistent":true}]}]}"#,
        "\n"
    );

    fn file() -> Vec<u8> {
        let header: &[u8] = b"RCSITE\0\x01\x05\0\0\0\0\0\0\0\xfa\xff\xff\xff\xff\xff\xff\xff";
        [header, LINE.as_bytes(), b"\x74\x9b\xf8\x17\xb7\x73\x92\x89"].concat()
    }

    #[test]
    fn the_bytes_of_version_1_stay_the_same_but_for_the_mark_of_a_whole_line() {
        let mut saved = decode(7, &file(), Millis(25)).unwrap();
        assert_eq!(saved.age, Millis(20));
        assert_eq!(saved.buckets[0].digest, !0xab, "it may lack entries");
        saved.buckets[0].digest = 0xab;
        let buckets: Vec<_> = saved.buckets.iter().cloned().map(Arc::new).collect();
        let mut bytes = Vec::new();
        encode(7, Millis(5), &buckets, &mut bytes).unwrap();
        let line = LINE.replace('\n', " \n");
        let checksum = xxh3_64_with_seed(line.as_bytes(), 7).to_le_bytes();
        assert_eq!(bytes, [&file()[..24], line.as_bytes(), &checksum].concat());
        assert_eq!(decode(7, &bytes, Millis(25)).unwrap().buckets, saved.buckets);
    }

    #[test]
    fn a_time_in_the_future_counts_as_now() {
        assert_eq!(decode(7, &file(), Millis(1)).unwrap().age, Millis(0));
    }

    #[test]
    fn a_damaged_or_foreign_file_is_refused() {
        assert!(decode(8, &file(), Millis(25)).is_err());
        for at in 0..file().len() {
            let mut bytes = file();
            bytes[at] ^= 1;
            assert!(decode(7, &bytes, Millis(25)).is_err(), "changed at {at}");
            assert!(decode(7, &bytes[..at], Millis(25)).is_err(), "cut at {at}");
        }
    }
}
