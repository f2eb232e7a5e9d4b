//! The decoders of polls between sites: requests, responses and saved lists.

use rollcall_core::Millis;
use rollcall_sites::reader::Reader;
use rollcall_sites::response::{PollContext, Response};
use rollcall_sites::saved;
use rollcall_sites::sender::Poll;

pub(crate) const POLLS: &[&[u8]] = &[
    br#"{"digests":[],"from":3}"#,
    br#"{"code":"unavailable","message":"busy"}"#,
    br#"{"clusterId":"w","production":true,"buckets":[{"index":945,"digest":"ab","services":[{"group":"g","name":"s","protection":0.5,"instances":[{"ip":"10.0.0.1","port":80,"cluster":"c","weight":1.0,"enabled":true,"healthy":true,"metadata":{"k":"v"}}]}]}]}"#,
    b"RCSITE\0\x01\0\0\0\0\0\0\0\0\xff\xff\xff\xff\xff\xff\xff\xff\0\0\0\0\0\0\0\0",
];

/// Whatever a reader accepts, it must be able to save and load.
pub(crate) fn poll(bytes: &[u8]) {
    let now = Millis(0);
    let _ = serde_json::from_slice(bytes).map(|request| Poll::new(&request));
    let _ = saved::decode(0, bytes, now);
    let mut reader = Reader::default();
    for status in [200, 503] {
        reader.on_response(
            Response::decode(status, bytes, &PollContext::default()),
            usize::MAX,
            now,
        );
    }
    let mut file = Vec::new();
    assert!(saved::encode(0, now, &reader.buckets(), &mut file).is_ok());
    assert!(saved::decode(0, &file, now).is_ok());
}
