//! As much of a browser as a login needs: cookies, redirects and forms.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use cluster_tests::{Node, Reply};
use reqwest::{Client, RequestBuilder, Response, Url, redirect};
use serde_json::{Value, json};

use super::steps::{PATIENCE, shell_at};

/// The origin of a proxy before the nodes. Nothing connects to it.
pub(super) const PROXY: &str = "http://127.0.0.1";
/// The console behind it.
pub(super) const CONSOLE: &str = "http://127.0.0.1/tools/nacos/";

pub(super) fn parameter(url: &Url, name: &str) -> Result<String> {
    let (_, value) = url
        .query_pairs()
        .find(|(key, _)| key == name)
        .with_context(|| format!("no {name} in {url}"))?;
    Ok(value.into())
}

fn attribute(tag: &str, name: &str) -> Option<String> {
    let (_, rest) = tag.split('>').next()?.split_once(&format!(" {name}=\""))?;
    Some(rest.split('"').next()?.replace("&amp;", "&"))
}

#[derive(Clone)]
pub(super) struct Browser {
    pub(super) client: Client,
    /// The origin of its page; at first a foreign one.
    pub(super) origin: &'static str,
    cookies: BTreeMap<String, String>,
}

impl Browser {
    pub(super) fn new() -> Result<Self> {
        let client = Client::builder()
            .no_proxy()
            .redirect(redirect::Policy::none())
            .timeout(PATIENCE)
            .build()?;
        Ok(Browser {
            client,
            origin: "http://evil.invalid",
            cookies: BTreeMap::new(),
        })
    }

    async fn send(&mut self, request: RequestBuilder) -> Result<Response> {
        let cookies: Vec<_> = self
            .cookies
            .iter()
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
        let request = request.header("cookie", cookies.join("; ")).build()?;
        ensure!(request.url().as_str().starts_with("http://127."), "{request:?}");
        let response = self.client.execute(request).await?;
        for line in response.headers().get_all("set-cookie") {
            match line
                .to_str()?
                .split(';')
                .next()
                .and_then(|pair| pair.split_once('='))
                .context("no cookie")?
            {
                (name, "") => self.cookies.remove(name),
                (name, value) => self.cookies.insert(name.into(), value.into()),
            };
        }
        Ok(response)
    }

    /// Calls the native API as the console does, but with a foreign host in the headers. Posts if there is a body.
    pub(super) async fn call(&mut self, node: &Node, path: &str, body: Option<Value>) -> Result<Reply> {
        let url = format!("http://{}/rollcall/v1/{path}", node.address());
        let request = body.map_or_else(
            || self.client.get(&url),
            |body| self.client.post(&url).json(&body),
        );
        let request = request
            .header("origin", self.origin)
            .header("host", "evil.invalid")
            .header("x-forwarded-host", "evil.invalid");
        let response = self.send(request.header("x-rollcall-request", "1")).await?;
        Ok(Reply {
            status: response.status().as_u16(),
            content_type: None,
            retry_after: None,
            text: response.text().await?,
        })
    }

    /// Begins a login, and returns the page of the provider.
    pub(super) async fn begin(&mut self, node: &Node) -> Result<Url> {
        let begun = self.call(node, "session/oidc", Some(json!({}))).await?.json()?;
        Ok(begun["url"].as_str().context("no URL")?.parse()?)
    }

    /// Ends a login with the URL to which the provider has sent the browser.
    pub(super) async fn end(&mut self, node: &Node, back: &Url) -> Result<Reply> {
        let oidc = json!({"code": parameter(back, "code")?, "state": parameter(back, "state")?});
        self.call(node, "session", Some(json!({"oidc": oidc}))).await
    }

    /// Sends each form as this user, up to the proxy or to a page without a form. Returns the last URL.
    pub(super) async fn sign_in(&mut self, page: Url, user: &str) -> Result<Url> {
        let mut request = self.client.get(page);
        for _ in 0..20 {
            let response = self.send(request).await?;
            let (url, status) = (response.url().clone(), response.status());
            if let Some(location) = response.headers().get("location") {
                let next = url.join(location.to_str()?)?;
                if next.origin().ascii_serialization() == PROXY {
                    return Ok(next);
                }
                request = self.client.get(next);
                continue;
            }
            let page = response.text().await?;
            ensure!(status.is_success(), "{url}: {page}");
            let Some((_, form)) = page.split_once("<form") else {
                return Ok(url);
            };
            let fields = form.split("<input").skip(1).filter_map(|input| {
                let name = attribute(input, "name")?;
                let value = match name.as_str() {
                    "login" | "username" => user.to_owned(),
                    "password" => format!("{user}-password"),
                    "cancel" => return None,
                    _ => attribute(input, "value")?,
                };
                Some((name, value))
            });
            request = self
                .client
                .post(url.join(&attribute(form, "action").unwrap_or_default())?)
                .form(&fields.collect::<Vec<_>>());
        }
        bail!("the forms do not end")
    }

    /// Runs `rollcall login --oidc`, confirms it as this user, and returns what `rollcall whoami` says then.
    pub(super) async fn confirm_command(mut self, node: &Node, user: &str) -> Result<String> {
        let shell = shell_at(node)?;
        let login = shell.start("rollcall login --oidc")?;
        login.prints("confirm the code").await?;
        let page = login
            .output()
            .split(' ')
            .find(|word| word.starts_with("http"))
            .context("no URL")?
            .parse()?;
        self.sign_in(page, user).await?;
        login.prints("Saved in").await?;
        shell.ok("rollcall whoami").await
    }
}

/// A token for the application `orders`, by client credentials.
pub(super) async fn application_token(endpoint: &str) -> Result<String> {
    let request = Browser::new()?
        .client
        .post(endpoint)
        .basic_auth("orders", Some("orders-secret"));
    let issued: Value = request
        .form(&[("grant_type", "client_credentials")])
        .send()
        .await?
        .json()
        .await?;
    Ok(issued["access_token"]
        .as_str()
        .with_context(|| issued.to_string())?
        .into())
}
