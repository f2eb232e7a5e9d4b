//! Sessions: who gets one, where it counts, and what pages may do with and without one.

use anyhow::{Context, Result, ensure};
use cluster_tests::cluster::SOON;
use cluster_tests::users::{TOKEN_FILE, password_of};
use cluster_tests::{Cluster, Node, eventually, unique};
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};

use crate::api::{Api, OPEN, with_logins};

/// The name under which a proxy offers the console.
const PROXY: &str = "registry.example.com";

/// A page of the console behind a proxy that ends TLS.
struct Page {
    cookie: String,
}

impl Page {
    const ANONYMOUS: Page = Page {
        cookie: String::new(),
    };

    /// Returns the page, and the whole header `Set-Cookie`.
    async fn sign_in(node: &Node, credentials: Value) -> Result<(Page, String)> {
        let response = Page::ANONYMOUS
            .request(node, Method::POST, "session")
            .json(&credentials)
            .send()
            .await?;
        ensure!(response.status() == 200, "{}", response.text().await?);
        let set = response.headers()["set-cookie"].to_str()?.to_owned();
        let cookie = set.split(';').next().context("no cookie")?.to_owned();
        Ok((Page { cookie }, set))
    }

    fn request(&self, node: &Node, method: Method, path: &str) -> RequestBuilder {
        Api::anonymous(node)
            .request(method, path)
            .header("Host", PROXY)
            .header("Origin", format!("https://{PROXY}"))
            .header("X-Rollcall-Request", "1")
            .header("Cookie", format!("theme=dark; {}", self.cookie))
    }

    async fn send(&self, node: &Node, method: Method, path: &str, body: Value) -> Result<(u16, Value)> {
        outcome(self.request(node, method, path).json(&body)).await
    }

    async fn caller(&self, node: &Node) -> Result<Value> {
        Ok(outcome(self.request(node, Method::GET, "session")).await?.1["caller"].take())
    }
}

async fn outcome(request: RequestBuilder) -> Result<(u16, Value)> {
    let response = request.send().await?;
    ensure!(response.headers()["cache-control"] == "no-store");
    Ok((
        response.status().as_u16(),
        response.json().await.unwrap_or_default(),
    ))
}

/// Creates a user who reads the namespace `dev`, and returns the credentials.
async fn reader(node: &Node) -> Result<(String, Value)> {
    let name = unique("reader");
    node.operator().add_user(&name, &[("dev:*:*", "r")]).await?;
    let credentials = json!({"username": name, "password": password_of(&name)});
    Ok((name, credentials))
}

#[tokio::test]
async fn a_session_counts_at_every_node_but_only_on_the_native_api_and_with_the_header() -> Result<()> {
    let cluster = with_logins().await;
    let node = cluster.node(0);
    let (name, credentials) = reader(node).await?;
    let (page, set) = Page::sign_in(node, credentials.clone()).await?;
    assert!(
        set.ends_with("; HttpOnly; SameSite=Strict; Secure") && !set.contains("Path"),
        "{set}"
    );
    for node in cluster.nodes() {
        eventually("the session with its rights", SOON, || async {
            let caller = page.caller(node).await?;
            ensure!(
                caller["name"] == name && caller["permissions"][0]["resource"] == "dev:*:*",
                "{caller}"
            );
            Ok(())
        })
        .await;
    }
    let (status, error) = page.send(node, Method::GET, "users", json!({})).await?;
    assert_eq!(
        (status, &error["message"]),
        (403, &json!("this call needs the role ROLE_ADMIN"))
    );

    let api = Api::anonymous(node);
    let unmarked = api
        .request(Method::GET, "namespaces")
        .header("Cookie", &page.cookie);
    assert_eq!(outcome(unmarked).await?.0, 401);
    let of_nacos = node.http().request(Method::GET, "/nacos/v1/console/namespaces");
    let of_nacos = of_nacos
        .header("Cookie", &page.cookie)
        .header("X-Rollcall-Request", "1");
    assert_eq!(of_nacos.send().await?.status(), 403);
    let (cookie_name, value) = page.cookie.split_once('=').context("no value")?;
    api.with_token(value)
        .refused(Method::GET, "namespaces", None, 401, "unauthenticated")
        .await?;
    let cookie = format!("{cookie_name}={}", node.http().token_of(&name).await?);
    assert_eq!(Page { cookie }.caller(node).await?, Value::Null);

    let plain = api
        .request(Method::POST, "session")
        .json(&credentials)
        .send()
        .await?;
    assert!(
        plain.headers()["set-cookie"]
            .to_str()?
            .ends_with("SameSite=Strict")
    );
    let signed_out = page.request(node, Method::DELETE, "session").send().await?;
    assert!(
        signed_out.headers()["set-cookie"]
            .to_str()?
            .starts_with(&format!("{cookie_name}=; Max-Age=0;"))
    );
    Ok(())
}

/// Waits until the node serves each of the pages, and then checks that it refuses the ended one.
async fn only_ended_is_refused(node: &Node, ended: &Page, others: &[Page]) {
    eventually("exactly one session has ended", SOON, || async {
        for page in others {
            ensure!(page.caller(node).await?.is_object(), "another session has ended");
        }
        let (status, _) = ended.send(node, Method::GET, "namespaces", json!({})).await?;
        ensure!(status == 401, "the ended session gets {status}");
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn signing_out_ends_one_session_at_once_at_all_nodes_and_no_token() -> Result<()> {
    let cluster = with_logins().await;
    let node = cluster.node(0);
    let (name, credentials) = reader(node).await?;
    let token = node.http().token_of(&name).await?;
    // These two have the user, the id and the end of their token.
    let (ended, _) = Page::sign_in(node, json!({"token": token})).await?;
    let (twin, _) = Page::sign_in(node, json!({"token": token})).await?;
    let others = [twin, Page::sign_in(node, credentials).await?.0];
    let (cookie_name, _) = ended.cookie.split_once('=').context("no value")?;
    let token_as_cookie = Page {
        cookie: format!("{cookie_name}={token}"),
    };
    for page in [&token_as_cookie, &Page::ANONYMOUS, &ended, &ended] {
        assert_eq!(
            page.send(node, Method::DELETE, "session", json!({})).await?.0,
            204
        );
    }
    for node in cluster.nodes() {
        assert_eq!(ended.caller(node).await?, Value::Null);
        only_ended_is_refused(node, &ended, &others).await;
        Api::anonymous(node).with_token(&token).get("namespaces").await?;
    }
    Ok(())
}

#[cfg(feature = "extended")]
#[tokio::test]
async fn a_sign_out_needs_no_quorum_and_reaches_absent_nodes_after_a_restart_of_all() -> Result<()> {
    let cluster = Cluster::builder(3).with_login().start().await;
    cluster.all_vote().await;
    let node = cluster.node(0);
    let (_, credentials) = reader(node).await?;
    let (ended, _) = Page::sign_in(node, credentials.clone()).await?;
    let others = [Page::sign_in(node, credentials).await?.0];
    cluster.node(1).kill();
    cluster.node(2).kill();
    assert_eq!(
        ended.send(node, Method::DELETE, "session", json!({})).await?.0,
        204
    );
    only_ended_is_refused(node, &ended, &others).await;

    node.kill();
    cluster.nodes().iter().for_each(Node::start);
    cluster.ready().await;
    for node in cluster.nodes() {
        only_ended_is_refused(node, &ended, &others).await;
    }
    Ok(())
}

#[tokio::test]
async fn the_operator_token_of_one_node_gives_a_session_for_all() -> Result<()> {
    let cluster = with_logins().await;
    let token = std::fs::read_to_string(cluster.node(0).dir().join(TOKEN_FILE))?;
    let (page, set) = Page::sign_in(cluster.node(0), json!({"token": token})).await?;
    assert!(!set.contains(token.trim()));
    let other = cluster.node(1);
    eventually("the session at another node", SOON, || async {
        ensure!(page.caller(other).await?["kind"] == "operatorToken");
        Ok(())
    })
    .await;
    let path = format!("namespace?namespace={}", unique("behind-proxy"));
    assert_eq!(page.send(other, Method::POST, &path, json!({})).await?.0, 200);
    // Without a session, a page is asked to sign in, whatever its host.
    let (status, error) = Page::ANONYMOUS
        .send(other, Method::DELETE, &path, json!({}))
        .await?;
    assert_eq!((status, &error["code"]), (401, &json!("unauthenticated")));
    Ok(())
}

#[tokio::test]
async fn the_session_of_a_machine_token_ends_with_the_token() -> Result<()> {
    let node = with_logins().await.node(0);
    let (api, path) = (Api::of(node), format!("token?name={}", unique("ci")));
    let created = api
        .post(&path, json!({"roles": ["ROLE_VIEWER"], "life": "1h"}))
        .await?;
    let (page, _) = Page::sign_in(node, json!({"token": created["token"]})).await?;
    assert_eq!(page.caller(node).await?["roles"], json!(["ROLE_VIEWER"]));
    api.delete(&path).await?;
    api.post(&path, json!({"roles": ["ROLE_ADMIN"]})).await?;
    assert_eq!(page.send(node, Method::GET, "nodes", json!({})).await?.0, 401);
    Ok(())
}

#[tokio::test]
async fn a_new_password_needs_the_present_one_and_ends_the_other_sessions() -> Result<()> {
    let node = with_logins().await.node(0);
    let (name, credentials) = reader(node).await?;
    let (own, _) = Page::sign_in(node, credentials.clone()).await?;
    let (other, _) = Page::sign_in(node, credentials.clone()).await?;
    let path = format!("session/password?name={name}");
    let change = |current: String| json!({"currentPassword": current, "newPassword": "another one"});
    let (status, error) = own
        .send(node, Method::PUT, &path, change("a guess".into()))
        .await?;
    assert_eq!((status, &error["field"]), (400, &json!("currentPassword")));
    assert_eq!(
        own.send(node, Method::PUT, &path, change(password_of(&name)))
            .await?
            .0,
        204
    );
    assert_eq!(
        (&own.caller(node).await?["name"], other.caller(node).await?),
        (&json!(name), Value::Null)
    );
    let (status, error) = Page::ANONYMOUS
        .send(node, Method::POST, "session", credentials)
        .await?;
    assert_eq!(
        (status, &error["message"]),
        (401, &json!("the name or the password is wrong"))
    );
    Page::sign_in(node, json!({"username": name, "password": "another one"}))
        .await
        .map(drop)
}

#[tokio::test]
async fn the_setup_secret_creates_the_first_administrator_once_also_behind_a_proxy() -> Result<()> {
    let cluster = Cluster::builder(1).flag("--auth", "on").start().await;
    let (node, api) = (cluster.node(0), Api::anonymous(cluster.node(0)));
    let secret = node.setup_secret().await?;
    let session = api.get("session").await?;
    assert_eq!(
        (&session["needsAdministrator"], &session["mode"]),
        (&json!(true), &json!("on"))
    );
    assert_eq!(
        session["may"],
        json!({"read": false, "write": false, "operate": false})
    );
    for (token, status) in [("a guess", 401), (&secret, 200), (&secret, 409)] {
        let request = Page::ANONYMOUS.request(node, Method::POST, "session/administrator");
        let (found, body) = outcome(request.bearer_auth(token).json(&json!({"password": "first"}))).await?;
        assert_eq!(found, status, "{body}");
    }
    let session = api
        .post("session", json!({"username": "nacos", "password": "first"}))
        .await?;
    assert_eq!(
        (&session["needsAdministrator"], &session["mayAdminister"]),
        (&json!(false), &json!(true))
    );
    Ok(())
}

#[tokio::test]
async fn without_logins_only_pages_of_the_node_itself_change_anything() -> Result<()> {
    let cluster = OPEN.get().await;
    let (node, id) = (cluster.node(0), unique("pages"));
    let (api, path) = (Api::anonymous(node), format!("namespace?namespace={id}"));
    // After DNS rebinding, a foreign page looks like one behind a proxy.
    let (status, error) = Page::ANONYMOUS.send(node, Method::POST, &path, json!({})).await?;
    assert_eq!((status, &error["code"]), (403, &json!("originNotAllowed")));
    assert!(
        error["message"]
            .to_string()
            .contains("https://registry.example.com"),
        "{error}"
    );
    let from = |origin: &str, path: &str| {
        api.request(Method::POST, path)
            .header("Origin", origin)
            .body("{}")
    };
    for path in [&path, "session"] {
        assert_eq!(
            outcome(from("https://other.example.com", path)).await?.1["code"],
            "originNotAllowed"
        );
    }
    let preflight = api
        .request(Method::OPTIONS, &path)
        .header("Origin", "https://other.example.com");
    assert_eq!(
        preflight
            .header("Access-Control-Request-Method", "POST")
            .send()
            .await?
            .status(),
        403
    );
    // This would be a conflict if any of the above had got through.
    assert_eq!(outcome(from(node.http().base(), &path)).await?.0, 200);
    Ok(())
}

#[tokio::test]
async fn auth_console_api_closes_the_native_api_too() -> Result<()> {
    let cluster = Cluster::builder(1)
        .flag("--auth-console-api", "true")
        .start()
        .await;
    let api = Api::anonymous(cluster.node(0));
    assert_eq!(api.get("session").await?["mode"], "on");
    eventually("a refusal", SOON, || {
        api.refused(Method::GET, "namespaces", None, 401, "unauthenticated")
    })
    .await;
    Api::of(cluster.node(0)).get("namespaces").await.map(drop)
}
