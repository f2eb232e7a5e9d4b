//! A provider that signs any claims, and responds with what a test sets.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Result, anyhow};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use cluster_tests::authority::Authority;
use parking_lot::Mutex;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair, KeyPair};
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

pub(super) const DISCOVERY: &str = "/.well-known/openid-configuration";

pub(super) const DEVICE: &str = "/device_authorization";
/// Stands for the token endpoint in requests with a device code.
pub(super) const DEVICE_POLL: &str = "/device_token";

pub(super) fn now() -> i64 {
    jiff::Timestamp::now().as_second()
}

pub(super) fn encoded(bytes: impl AsRef<[u8]>) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

/// The part of a token that is signed.
pub(super) fn unsigned(header: &Value, claims: &Value) -> String {
    [header, claims].map(|part| encoded(part.to_string())).join(".")
}

pub(super) struct Key(&'static str, EcdsaKeyPair);

impl Key {
    pub(super) fn new(id: &'static str) -> Result<Self> {
        let pkcs8 = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?.serialize_der();
        let pair = EcdsaKeyPair::from_pkcs8(&ES256, &pkcs8, &SystemRandom::new());
        Ok(Key(id, pair.map_err(|error| anyhow!("{error}"))?))
    }

    pub(super) fn public(&self) -> &[u8] {
        self.1.public_key().as_ref()
    }

    pub(super) fn jwk(&self) -> Value {
        let (x, y) = self.public()[1..].split_at(32);
        json!({"kty": "EC", "crv": "P-256", "kid": self.0, "x": encoded(x), "y": encoded(y)})
    }

    pub(super) fn sign(&self, mut header: Value, claims: &Value) -> Result<String> {
        (header["alg"], header["kid"]) = ("ES256".into(), self.0.into());
        let text = unsigned(&header, claims);
        let signature = self.1.sign(&SystemRandom::new(), text.as_bytes());
        Ok(format!(
            "{text}.{}",
            encoded(signature.map_err(|error| anyhow!("{error}"))?)
        ))
    }
}

#[derive(Default)]
struct State {
    responses: BTreeMap<String, (u16, String)>,
    /// The path of each request, and its other lines with the body.
    asked: Vec<(String, String)>,
}

pub(super) struct FakeProvider {
    pub(super) issuer: String,
    pub(super) key: Key,
    state: Arc<Mutex<State>>,
}

impl FakeProvider {
    pub(super) async fn start() -> Result<Self> {
        Self::listen(None).await
    }

    pub(super) async fn with_tls(authority: &Authority) -> Result<Self> {
        let own = authority.issue("provider", &[[127, 0, 0, 1].into()])?;
        #[expect(
            deprecated,
            reason = "ring has no post-quantum key exchange, but builds for all our targets"
        )]
        let config = ServerConfig::builder_with_provider(rustls::crypto::ring::default_provider().into())
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(
                vec![CertificateDer::from_pem_file(own.certificate)?],
                PrivateKeyDer::from_pem_file(own.key)?,
            )?;
        Self::listen(Some(Arc::new(config).into())).await
    }

    async fn listen(tls: Option<TlsAcceptor>) -> Result<Self> {
        let (listener, state) = (
            TcpListener::bind("127.0.0.1:0").await?,
            Arc::<Mutex<State>>::default(),
        );
        let scheme = if tls.is_some() { "https" } else { "http" };
        let issuer = format!("{scheme}://{}", listener.local_addr()?);
        let mut document = json!({"issuer": issuer, "jwks_uri": format!("{issuer}/keys")});
        for name in ["authorization", "token", "userinfo", "device_authorization"] {
            document[format!("{name}_endpoint")] = format!("{issuer}/{name}").into();
        }
        let provider = FakeProvider {
            issuer,
            key: Key::new("first")?,
            state: state.clone(),
        };
        provider.respond(DISCOVERY, 200, &document);
        provider.publish_key();
        provider.respond("/token", 400, &json!({"error": "invalid_grant"}));
        // The form of Google.
        let device =
            json!({"device_code": "d", "user_code": "u", "verification_url": provider.issuer, "interval": 1});
        provider.respond(DEVICE, 200, &device);
        provider.respond(DEVICE_POLL, 428, &json!({"error": "authorization_pending"}));
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let (tls, state) = (tls.clone(), state.clone());
                tokio::spawn(async move {
                    match tls {
                        Some(tls) => serve(tls.accept(stream).await?, state).await,
                        None => serve(stream, state).await,
                    }
                });
            }
        });
        Ok(provider)
    }

    pub(super) fn publish_key(&self) {
        self.respond(
            "/keys",
            200,
            &json!({"keys": [{"kty": "unknown"}, self.key.jwk()]}),
        );
    }

    pub(super) fn respond(&self, path: &str, status: u16, body: &Value) {
        self.state
            .lock()
            .responses
            .insert(path.into(), (status, body.to_string()));
    }

    pub(super) fn n_requests(&self, path: &str) -> usize {
        self.state
            .lock()
            .asked
            .iter()
            .filter(|(asked, _)| asked == path)
            .count()
    }

    /// Headers and body of each request for a path since the last call.
    pub(super) fn take_requests(&self, path: &str) -> Vec<String> {
        let asked = &mut self.state.lock().asked;
        let taken = asked.extract_if(.., |(asked, _)| asked == path);
        taken.map(|(_, request)| request).collect()
    }

    /// Good claims of the administrator `ann`, with these changes. Null removes a claim.
    pub(super) fn claims(&self, changes: &Value) -> Value {
        let good = json!({
            "iss": self.issuer, "sub": "1", "aud": ["other", "rollcall"], "iat": now(), "exp": now() + 900,
            "preferred_username": "ann", "groups": ["platform"],
        });
        let all: BTreeMap<_, _> = [&good, changes]
            .into_iter()
            .filter_map(Value::as_object)
            .flatten()
            .collect();
        all.into_iter()
            .filter(|(_, value)| !value.is_null())
            .map(|(name, value)| (name, value.clone()))
            .collect()
    }

    pub(super) fn token(&self, changes: &Value) -> Result<String> {
        self.key.sign(json!({}), &self.claims(changes))
    }
}

async fn serve(stream: impl AsyncRead + AsyncWrite + Unpin, state: Arc<Mutex<State>>) -> Result<()> {
    let (mut stream, mut line) = (BufReader::new(stream), String::new());
    stream.read_line(&mut line).await?;
    let (mut rest, mut length) = (String::new(), 0);
    while !rest.ends_with("\r\n\r\n") && stream.read_line(&mut rest).await? > 0 {
        if let Some(digits) = rest
            .lines()
            .last()
            .and_then(|last| last.strip_prefix("content-length: "))
        {
            length = digits.parse()?;
        }
    }
    (&mut stream).take(length).read_to_string(&mut rest).await?;
    let path = match rest.contains("device_code=") {
        true => DEVICE_POLL,
        false => line.split(' ').nth(1).unwrap_or_default(),
    };
    state.lock().asked.push((path.into(), rest));
    let (status, body) = state
        .lock()
        .responses
        .get(path)
        .cloned()
        .unwrap_or((404, String::new()));
    let response = format!(
        "HTTP/1.1 {status} X\r\nlocation: /moved\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(response.as_bytes()).await?;
    stream.flush().await?;
    tokio::io::copy(&mut stream, &mut tokio::io::sink()).await?;
    Ok(())
}
