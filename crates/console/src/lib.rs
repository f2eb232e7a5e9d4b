//! The built files of the web console: `index.html`, and `assets/<build>/<name>`. The sources are in `console/`.
//!
//! `scripts/console` writes them to `built/`, and the build script embeds that folder, so compiling needs no Node.
//! `rollcall_api` serves them: [`page`] gives the HTML with the nonce of one response, and [`asset`] a [`File`] that
//! browsers may cache for good.

use std::io::Write;
use std::sync::OnceLock;

use flate2::Compression;
use flate2::write::GzEncoder;

/// Stands in the page wherever the nonce of its Content Security Policy belongs.
const NONCE: &str = "__CSP_NONCE__";

include!(concat!(env!("OUT_DIR"), "/files.rs"));

/// One file.
#[derive(Debug)]
pub struct File {
    path: &'static str,
    bytes: &'static [u8],
    gzipped: OnceLock<Option<Vec<u8>>>,
}

impl File {
    #[allow(dead_code, reason = "a tree without built files has no use for it")]
    const fn new(path: &'static str, bytes: &'static [u8]) -> Self {
        File {
            path,
            bytes,
            gzipped: OnceLock::new(),
        }
    }

    /// The content.
    pub fn bytes(&self) -> &'static [u8] {
        self.bytes
    }

    /// The content with gzip. The first call compresses, so make it on a thread for blocking work.
    pub fn gzipped(&self) -> Option<&[u8]> {
        let compress = || {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
            encoder.write_all(self.bytes).ok()?;
            encoder.finish().ok()
        };
        self.gzipped.get_or_init(compress).as_deref()
    }

    /// The value of `Content-Type`.
    pub fn media_type(&self) -> &'static str {
        match self.path.rsplit('.').next() {
            Some("js") => "text/javascript;charset=UTF-8",
            Some("css") => "text/css;charset=UTF-8",
            Some("txt") => "text/plain;charset=UTF-8",
            Some("svg") => "image/svg+xml",
            Some("png") => "image/png",
            _ => "application/octet-stream",
        }
    }
}

/// The page, with the nonce of one response.
pub fn page(nonce: &str) -> Option<String> {
    let page = FILES.iter().find(|file| file.path == "index.html")?;
    Some(String::from_utf8_lossy(page.bytes).replace(NONCE, nonce))
}

/// The file with a path such as `assets/<build>/main.js`. Its content never changes.
pub fn asset(path: &str) -> Option<&'static File> {
    FILES
        .iter()
        .find(|file| file.path == path && path.starts_with("assets/"))
}

/// The hash in the paths of the assets.
pub fn build() -> Option<&'static str> {
    FILES
        .iter()
        .find_map(|file| Some(file.path.strip_prefix("assets/")?.split_once('/')?.0))
}
