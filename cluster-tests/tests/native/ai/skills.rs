//! Skills, as models of the SDKs and of `nacos-cli` use them.

use cluster_tests::skills::{DOWNLOAD, data_in, description_of, skill, upload, zipped};
use futures_util::future::try_join_all;

use super::*;

impl Caller<'_> {
    pub(super) async fn upload(&self, query: &str, zip: &[u8]) -> Result<Reply> {
        let query = format!("namespaceId={}&{query}", self.namespace);
        self.http.send(upload(&self.http, &query, zip)).await
    }

    pub(super) async fn on_skill(&self, method: Method, path: &str, fields: Value) -> Result<Reply> {
        self.admin(
            method,
            &format!("ai/skills{path}"),
            merged(fields, json!({"skillName": "pdf"})),
        )
        .await
    }

    pub(super) async fn download(&self, query: &str) -> Result<reqwest::Response> {
        let path = format!("{DOWNLOAD}?namespaceId={}&name=pdf&{query}", self.namespace);
        Ok(self.http.request(Method::GET, &path).send().await?)
    }

    /// The version that a download gets, or its status.
    pub(super) async fn resolved(&self, query: &str) -> Result<String> {
        let response = self.download(query).await?;
        Ok(match response.status().as_u16() {
            200 => response.headers()["x-nacos-skill-resolved-version"]
                .to_str()?
                .into(),
            status => status.to_string(),
        })
    }

    /// The skill with its versions and labels.
    pub(super) async fn skill(&self) -> Result<Value> {
        Ok(self.on_skill(Method::GET, "", json!({})).await?.json()?["data"].take())
    }

    /// The file `data` of an online version.
    pub(super) async fn data_of(&self, version: &str) -> Result<String> {
        let response = self.download(&format!("version={version}")).await?;
        let zip = response.error_for_status()?.bytes().await?;
        Ok(String::from_utf8(data_in("pdf", &zip)?)?)
    }

    /// `skill-upload`, `skill-review` and, with a version, `skill-release`. Returns the first refusal, or else the last response.
    pub(super) async fn run_pipeline(&self, query: &str, zip: &[u8], version: &str) -> Result<Reply> {
        let mut reply = self.upload(query, zip).await?;
        if reply.status == 200 {
            reply = self.on_skill(Method::POST, "/submit", json!({})).await?;
        }
        if reply.status == 200 && !version.is_empty() {
            let release = json!({"version": version, "updateLatestLabel": true});
            reply = self.on_skill(Method::POST, "/publish", release).await?;
        }
        Ok(reply)
    }
}

/// The skill `pdf`, whose files name a version unless that is empty. `data` is also its description.
pub(super) fn naming(version: &str, data: &str) -> Result<Vec<u8>> {
    let text = format!("---\nname: pdf\ndescription: {data}\nversion: {version}\n---\n");
    zipped(&[("SKILL.md", text.as_bytes()), ("data", data.as_bytes())])
}

#[tokio::test]
async fn a_draft_is_served_from_its_submission_until_it_goes_offline() -> Result<()> {
    let (caller, binary) = (Caller::new().await?, b"\0\xff\r\n");
    let post = |path, fields| caller.on_skill(Method::POST, path, fields);
    assert_eq!(
        caller
            .upload("commitMsg=first", &skill("pdf", binary)?)
            .await?
            .json()?["data"],
        "pdf"
    );
    assert_eq!(
        [
            caller.resolved("").await?,
            caller.resolved("version=0.0.1").await?
        ],
        ["404", "404"]
    );
    post("/publish", json!({"version": "0.0.1"}))
        .await?
        .refused(400, "is a draft")?;
    assert_eq!(post("/submit", json!({})).await?.json()?["data"], "0.0.1");
    post("/publish", json!({"version": "0.0.1"})).await?.json()?;

    let response = caller.download("label=latest").await?;
    let headers = response.headers().clone();
    let md5 = headers["x-nacos-skill-md5"].to_str()?;
    assert_eq!(
        [&headers["etag"], &headers["content-type"]],
        [&format!("\"{md5}\""), "application/zip"]
    );
    let zip = response.bytes().await?;
    assert_eq!(data_in("pdf", &zip)?, binary);
    assert!(zip.len() < 1000, "two short files take {} bytes", zip.len());
    let unchanged = caller.download(&format!("md5={md5}")).await?;
    assert_eq!(
        (unchanged.status().as_u16(), &unchanged.headers()["etag"]),
        (304, &headers["etag"])
    );

    caller
        .upload("targetVersion=2.0.0", &skill("pdf", b"2")?)
        .await?
        .json()?;
    caller
        .upload("", &skill("pdf", b"3")?)
        .await?
        .refused(409, "has the draft `2.0.0`")?;
    caller
        .upload("overwrite=true", &skill("pdf", b"3")?)
        .await?
        .json()?;
    caller
        .on_skill(Method::PUT, "/labels", json!({"labels": {"stable": "0.0.1"}}))
        .await?
        .json()?;
    caller
        .on_skill(Method::PUT, "/biz-tags", json!({"bizTags": "a,b"}))
        .await?
        .json()?;
    caller
        .on_skill(Method::PUT, "/scope", json!({"scope": "public"}))
        .await?
        .json()?;
    let shown = caller.on_skill(Method::GET, "", json!({})).await?.json()?["data"].take();
    let wanted = json!({
        "name": "pdf", "description": "Reads PDF files", "editingVersion": "2.0.0", "enable": true, "onlineCnt": 1,
        "labels": {"latest": "0.0.1", "stable": "0.0.1"}, "bizTags": "a,b", "scope": "PUBLIC",
    });
    assert_eq!(merged(shown.clone(), wanted), shown);
    assert_eq!(each(&shown["versions"], "status"), ["draft", "online"]);
    let printed = caller.command(&["skills", "show", "pdf", "2.0.0"]).await?;
    assert!(
        printed.contains("data  1 bytes") && printed.contains("# Steps"),
        "{printed}"
    );

    for (path, fields, latest, stable) in [
        ("/force-publish", json!({"version": "2.0.0"}), "2.0.0", "0.0.1"),
        ("/offline", json!({"version": "2.0.0"}), "0.0.1", "0.0.1"),
        ("/offline", json!({"scope": "skill"}), "404", "404"),
        ("/online", json!({}), "0.0.1", "0.0.1"),
        ("/online", json!({"version": "2.0.0"}), "2.0.0", "0.0.1"),
        ("/offline", json!({"version": "0.0.1"}), "2.0.0", "404"),
    ] {
        post(path, fields).await?.json()?;
        assert_eq!(
            [caller.resolved("").await?, caller.resolved("label=stable").await?],
            [latest, stable],
            "{path}"
        );
    }
    assert_eq!(data_in("pdf", &caller.download("").await?.bytes().await?)?, b"3");
    assert_eq!(caller.resolved("label=unknown").await?, "404");
    caller.on_skill(Method::DELETE, "", json!({})).await?.json()?;
    assert_eq!(caller.resolved("").await?, "404");
    Ok(())
}

#[tokio::test]
async fn a_refused_upload_names_its_fault_and_stores_nothing() -> Result<()> {
    let (caller, text) = (Caller::new().await?, description_of("pdf"));
    for (zip, reason) in [
        (text.clone().into_bytes(), "no zip file"),
        (
            zipped(&[("SKILL.md", text.as_bytes()), ("a\\..\\..\\x", b"")])?,
            "has `..`",
        ),
        (zipped(&[("SKILL.md", b"# PDF")])?, "front matter"),
        (skill("../pdf", b"")?, "the name in SKILL.md: want at most 64"),
    ] {
        caller.upload("", &zip).await?.refused(400, reason)?;
    }
    caller
        .on_skill(Method::POST, "/upload", json!({}))
        .await?
        .refused(400, "multipart")?;
    assert_eq!(caller.count("ai/artifacts").await?, 0);
    caller
        .on_skill(Method::GET, "", json!({}))
        .await?
        .refused(404, "does not exist")
}

#[tokio::test]
async fn of_twenty_concurrent_drafts_one_wins() -> Result<()> {
    let caller = Caller::new().await?;
    let replies = try_join_all((0..20).map(async |n| caller.upload("", &skill("pdf", &[n])?).await)).await?;
    let winners = Vec::from_iter((0..20).zip(&replies).filter(|(_, reply)| reply.status != 409));
    std::assert_matches!(winners[..], [(_, Reply { status: 200, .. })], "{winners:?}");
    caller
        .on_skill(Method::POST, "/submit", json!({}))
        .await?
        .json()?;
    assert_eq!(
        data_in("pdf", &caller.download("").await?.bytes().await?)?,
        [winners[0].0]
    );
    Ok(())
}
