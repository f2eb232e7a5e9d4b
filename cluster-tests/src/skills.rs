//! Zip files of skills, and their uploads.

use std::io::{Cursor, Read, Write};

use anyhow::Result;
use reqwest::{Method, RequestBuilder};
use zip::write::SimpleFileOptions;
use zip::{ZipArchive, ZipWriter};

use crate::Http;

/// The path for downloads.
pub const DOWNLOAD: &str = "/nacos/v3/client/ai/skills";

/// A zip file with these files.
///
/// # Errors
/// Two files have one name.
pub fn zipped(files: &[(&str, &[u8])]) -> Result<Vec<u8>> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, contents) in files {
        zip.start_file(*name, SimpleFileOptions::default())?;
        zip.write_all(contents)?;
    }
    Ok(zip.finish()?.into_inner())
}

/// The `SKILL.md` of a skill with this name.
pub fn description_of(name: &str) -> String {
    format!("---\nname: {name}\ndescription: Reads PDF files\n---\n# Steps\n")
}

/// A skill with one further file.
///
/// # Errors
/// As [`zipped`].
pub fn skill(name: &str, data: &[u8]) -> Result<Vec<u8>> {
    zipped(&[("SKILL.md", description_of(name).as_bytes()), ("data", data)])
}

/// The further file in the download of a [`skill`].
///
/// # Errors
/// The download is damaged, or is of another skill.
pub fn data_in(name: &str, download: &[u8]) -> Result<Vec<u8>> {
    let (mut zip, mut data) = (ZipArchive::new(Cursor::new(download))?, Vec::new());
    zip.by_name(&format!("{name}/data"))?.read_to_end(&mut data)?;
    Ok(data)
}

/// Bytes that do not shrink in a zip file.
pub fn noise(seed: u64, n_bytes: usize) -> Vec<u8> {
    let mut bytes = vec![0; n_bytes];
    fastrand::Rng::with_seed(seed).fill(&mut bytes);
    bytes
}

/// Makes a zip file the field `file` of a multipart form.
pub fn with_file(request: RequestBuilder, zip: &[u8]) -> RequestBuilder {
    let head = "--the-boundary\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.zip\"\r\n\r\n";
    let request = request.header("content-type", "multipart/form-data; boundary=the-boundary");
    request.body([head.as_bytes(), zip, b"\r\n--the-boundary--\r\n"].concat())
}

/// The request that uploads a skill.
pub fn upload(http: &Http, query: &str, zip: &[u8]) -> RequestBuilder {
    with_file(
        http.request(Method::POST, &format!("/nacos/v3/admin/ai/skills/upload?{query}")),
        zip,
    )
}

/// Uploads a [`skill`] to the default namespace, and puts it online.
///
/// # Errors
/// The node refuses one of the two calls.
pub async fn release(http: &Http, name: &str, data: &[u8]) -> Result<()> {
    http.send(upload(http, "overwrite=true", &skill(name, data)?))
        .await?
        .json()?;
    let submission = format!("POST /nacos/v3/admin/ai/skills/submit?skillName={name}");
    http.call(&submission).await?.json().map(drop)
}
