//! Tests of the reader with each way of saving a file.

use std::io::Write;

use super::*;

const TEXT: &str = "a=订单 😀\nb=2\n";

fn utf16(text: &str) -> [Vec<u8>; 2] {
    [u16::to_le_bytes, u16::to_be_bytes].map(|bytes| text.encode_utf16().flat_map(bytes).collect())
}

fn encodings(text: &str) -> [Vec<u8>; 4] {
    let marked = format!("\u{feff}{text}");
    let [little, big] = utf16(&marked);
    [text.into(), marked.into(), little, big]
}

fn saved(bytes: &[u8]) -> tempfile::NamedTempFile {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(bytes).unwrap();
    file
}

#[test]
fn each_encoding_and_line_end_reads_like_a_clean_file() {
    for line_end in ["\n", "\r\n", "\r"] {
        for bytes in encodings(&TEXT.replace('\n', line_end)) {
            assert_eq!(read(saved(&bytes).path()).unwrap(), TEXT, "{bytes:?}");
        }
    }
}

#[test]
fn utf_16_without_a_mark_is_refused_with_its_cause() {
    let is_named = |error: UnreadableFile| error.to_string().contains("UTF-16 without a byte order mark");
    for bytes in ["a: 1\n", "名称: 1\n", "#中文\n"].into_iter().flat_map(utf16) {
        assert!(read(saved(&bytes).path()).is_err_and(is_named));
        assert!(read_lossy(saved(&bytes).path(), MAX_BYTES).is_err_and(is_named));
    }
    for bytes in utf16(TEXT) {
        assert!(open(saved(&bytes).path()).is_err_and(is_named));
    }
}

#[test]
fn the_limit_counts_bytes_of_utf_8_in_each_encoding() {
    for bytes in encodings("1234") {
        assert_eq!(decode_stream(&bytes[..], 4).unwrap(), "1234");
        for max in 0..4 {
            std::assert_matches!(decode_stream(&bytes[..], max), Err(TextError::TooLarge(_)));
        }
    }
}

#[test]
fn a_secret_has_no_white_space_around_it() {
    for bytes in encodings(" two words \t\r\n\r\n") {
        assert_eq!(read_secret(saved(&bytes).path()).unwrap(), "two words");
    }
    assert_eq!(read_secret(saved(b"").path()).unwrap(), "");
    assert_eq!(read_secret(saved(b"\xef\xbb\xbf").path()).unwrap(), "");
}

#[test]
fn a_stream_is_unpacked_and_keeps_its_line_ends() {
    let text = TEXT.replace('\n', "\r\n").repeat(5000);
    for bytes in encodings(&text) {
        let mut packer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        packer.write_all(&bytes).unwrap();
        for bytes in [packer.finish().unwrap(), bytes] {
            let found = io::read_to_string(open(saved(&bytes).path()).unwrap()).unwrap();
            assert!(found == text);
        }
    }
}

#[test]
fn a_cut_gzip_stream_ends_unexpectedly_in_each_encoding() {
    for bytes in encodings(&TEXT.repeat(50)) {
        let mut packer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::none());
        packer.write_all(&bytes).unwrap();
        let packed = packer.finish().unwrap();
        for cut in [100, 101] {
            let error = unpacked(&packed[..packed.len() - cut])
                .and_then(io::read_to_string)
                .unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::UnexpectedEof, "{error}");
        }
    }
}

#[test]
fn an_error_names_the_file_and_the_cause() {
    let too_large = vec![b'a'; usize::try_from(MAX_BYTES).unwrap() + 1];
    let cases: [(&[u8], &str); 7] = [
        (b"a=1\nb\0=\0", "line 2 has a zero byte"),
        (b"#\0\x2d\x4e\n\0", "line 1 has a zero byte"),
        (b"a=1\rb=2\r\nc=\xb6\xa9", "line 3 is not UTF-8"),
        (b"\xff\xfea\0b", "line 1 is not UTF-8"),
        (b"\xff\xfea\0\x3d\xd8a\0", "line 1 is not UTF-8"),
        (b"\xff\xfe\0\0a\0\0\0", "line 1 has a zero byte"),
        (&too_large, "more than 4194304 bytes"),
    ];
    for (bytes, cause) in cases {
        let file = saved(bytes);
        let error = read(file.path()).unwrap_err();
        let message = error.to_string();
        assert!(message.contains(cause), "{message}");
        assert!(message.contains(file.path().to_str().unwrap()), "{message}");
        assert!(!error.is_missing());
    }
}

#[test]
fn only_a_file_that_does_not_exist_is_missing() {
    let dir = tempfile::tempdir().unwrap();
    assert!(read(&dir.path().join("none")).unwrap_err().is_missing());
    assert!(!read(dir.path()).unwrap_err().is_missing());
    let link = dir.path().join("link");
    std::os::unix::fs::symlink("none", &link).unwrap();
    for path in [link.join("below"), link] {
        let error = read(&path).unwrap_err();
        assert!(!error.is_missing() && error.to_string().ends_with("link leads nowhere"));
    }
}

#[test]
fn concatenated_files_lose_all_their_marks() {
    let file = saved("\u{feff}a\r\n\u{feff}b\r\n".as_bytes());
    assert_eq!(read(file.path()).unwrap(), "a\nb\n");
}

#[test]
fn a_lossy_reader_marks_other_encodings_and_refuses_binary_files() {
    let lossy = |bytes: &[u8]| read_lossy(saved(bytes).path(), 16).map_err(|error| error.cause);
    assert_eq!(lossy(b"#\xe4\ra=1").unwrap(), "#\u{fffd}\na=1");
    std::assert_matches!(lossy(b"\x1f\x8b\x08\0"), Err(TextError::ZeroByte(1)));
    std::assert_matches!(lossy(&[b'a'; 17]), Err(TextError::TooLarge(16)));
}
