//! Tokens of users: JSON Web Tokens with HS256, HS384 or HS512, as Nacos signs them. No other algorithm is accepted.

use std::collections::BTreeSet;
use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::{GeneralPurpose, NO_PAD, URL_SAFE_NO_PAD};
use hmac::{Hmac, KeyInit, Mac};
use quick_cache::sync::Cache;
use rollcall_core::Millis;
use rollcall_node::rights::{Denial, Identity, Session};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::{Sha256, Sha384, Sha512};
use smol_str::SmolStr;
use subtle::ConstantTimeEq;

use crate::sample_secrets::is_well_known;

/// Longest token, in bytes.
pub const LONGEST: usize = 1 << 10;
/// Number of checked tokens that a node remembers.
const REMEMBERED: usize = 4_096;
/// Least number of bytes in a key.
const MIN_KEY_BYTES: usize = 32;
/// Least number of different ones.
const MIN_DISTINCT_KEY_BYTES: usize = 11;
/// Base64 of keys. People type them, and Nacos ignores the bits of the last character that fill no byte.
const KEY_BASE64: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    NO_PAD.with_decode_allow_trailing_bits(true),
);

/// What an operator can do about a refused key.
const REMEDY: &str =
    "Remove the setting, and the cluster makes a key, or use the output of `openssl rand -base64 48`";

/// Why a key for tokens is refused. No message shows the key.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TokenKeyError {
    /// The key is from a manual or a tutorial.
    #[error("is a well-known sample key, so anybody could sign tokens. {REMEDY}")]
    Published,
    /// The key is too short, or no Base64.
    #[error("is not Base64 of at least 32 bytes. {REMEDY}")]
    TooShort,
    /// The key has too few different bytes.
    #[error("can be guessed, because it has too few different characters. {REMEDY}")]
    Guessable,
}

/// A key that signs tokens. Its debug text does not show the key.
#[derive(Clone, PartialEq, Eq)]
pub struct TokenKey(Vec<u8>);

impl fmt::Debug for TokenKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TokenKey")
    }
}

impl TokenKey {
    /// Stands in the settings for the keys that the cluster has generated. It signs and accepts nothing itself.
    pub const GENERATED: TokenKey = TokenKey(Vec::new());

    /// Reads a key in Base64.
    ///
    /// # Errors
    /// The rule that the key breaks, without the key.
    pub fn read(text: &str) -> Result<Self, TokenKeyError> {
        let digits = match text.trim_end_matches('=').as_bytes() {
            [whole @ .., spare]
                if whole.len() % 4 == 0 && (spare.is_ascii_alphanumeric() || b"+/".contains(spare)) =>
            {
                whole
            }
            digits => digits,
        };
        let bytes = KEY_BASE64.decode(digits).unwrap_or_default();
        if is_well_known(text) {
            Err(TokenKeyError::Published)
        } else if bytes.len() < MIN_KEY_BYTES {
            Err(TokenKeyError::TooShort)
        } else if bytes.iter().collect::<BTreeSet<_>>().len() < MIN_DISTINCT_KEY_BYTES {
            Err(TokenKeyError::Guessable)
        } else {
            Ok(TokenKey(bytes))
        }
    }

    fn algorithm(&self) -> Algorithm {
        match self.0.len() {
            ..48 => Algorithm::HS256,
            48..64 => Algorithm::HS384,
            _ => Algorithm::HS512,
        }
    }

    fn signature(&self, algorithm: Algorithm, text: &str) -> Option<Vec<u8>> {
        fn with<M: Mac + KeyInit>(key: &[u8], text: &str) -> Option<Vec<u8>> {
            Some(
                M::new_from_slice(key)
                    .ok()?
                    .chain_update(text)
                    .finalize()
                    .into_bytes()
                    .to_vec(),
            )
        }
        match algorithm {
            Algorithm::HS256 => with::<Hmac<Sha256>>(&self.0, text),
            Algorithm::HS384 => with::<Hmac<Sha384>>(&self.0, text),
            Algorithm::HS512 => with::<Hmac<Sha512>>(&self.0, text),
        }
    }
}

#[derive(Clone, Copy, Serialize, Deserialize)]
enum Algorithm {
    HS256,
    HS384,
    HS512,
}

#[derive(Serialize, Deserialize)]
struct Header {
    alg: Algorithm,
}

/// What a token says. Tokens of Nacos have only the first two fields.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Claims {
    /// The user.
    pub sub: SmolStr,
    /// The last second in which the token is valid, since 1970.
    pub exp: u64,
    /// The not-before time that the user had at the login.
    pub since: Option<u64>,
    /// A random number.
    pub id: Option<u64>,
    /// A random number that tells apart the sessions that have the id of one token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub serial: Option<u64>,
}

/// Signs tokens with the first of its keys, and accepts tokens of all.
pub struct Tokens {
    keys: Vec<TokenKey>,
    /// Tokens with a good signature.
    checked: Cache<String, Claims>,
}

impl Tokens {
    /// Takes the keys.
    pub fn new(mut keys: Vec<TokenKey>) -> Self {
        keys.retain(|key| *key != TokenKey::GENERATED);
        Tokens {
            keys,
            checked: Cache::new(REMEMBERED),
        }
    }

    /// True when there is a key to sign with.
    pub fn has_key(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Makes a token. `None` when there is no key.
    pub fn sign(&self, claims: &Claims) -> Option<String> {
        let key = self.keys.first()?;
        let alg = key.algorithm();
        let signed = format!("{}.{}", encode(&Header { alg })?, encode(claims)?);
        let signature = URL_SAFE_NO_PAD.encode(key.signature(alg, &signed)?);
        Some(format!("{signed}.{signature}"))
    }

    /// The user of a token at the wall time `now`.
    ///
    /// # Errors
    /// What is wrong with the token.
    pub fn user(&self, token: &str, now: Millis) -> Result<Identity, Denial> {
        if token.len() > LONGEST {
            return Err(Denial::Invalid);
        }
        let Claims {
            sub, exp, since, id, ..
        } = match self.checked.get(token) {
            Some(claims) => claims,
            None => self
                .check(token)
                .inspect(|claims| self.checked.insert(token.to_owned(), claims.clone()))?,
        };
        if exp < now.0 / 1_000 {
            return Err(Denial::Expired);
        }
        Ok(Identity::User(
            sub,
            since.map_or(Session::Foreign, |since| Session::Own { since, id }),
        ))
    }

    fn check(&self, token: &str) -> Result<Claims, Denial> {
        let (signed, signature) = token.rsplit_once('.').ok_or(Denial::Invalid)?;
        let (header, claims) = signed.split_once('.').ok_or(Denial::Invalid)?;
        let Header { alg } = decode(header)?;
        let shown = URL_SAFE_NO_PAD.decode(signature).map_err(|_| Denial::Forged)?;
        let mut right = self.keys.iter().filter_map(|key| key.signature(alg, signed));
        match right.any(|right| right.ct_eq(&shown).into()) {
            true => decode(claims),
            false => Err(Denial::Forged),
        }
    }
}

fn encode(part: &impl Serialize) -> Option<String> {
    Some(URL_SAFE_NO_PAD.encode(serde_json::to_vec(part).ok()?))
}

fn decode<T: DeserializeOwned>(part: &str) -> Result<T, Denial> {
    let json = URL_SAFE_NO_PAD.decode(part).map_err(|_| Denial::Invalid)?;
    serde_json::from_slice(&json).map_err(|_| Denial::Invalid)
}

#[cfg(test)]
mod tests {
    use base64::engine::general_purpose::STANDARD_NO_PAD;

    use super::*;

    fn key(length: u8) -> TokenKey {
        TokenKey((0..length).collect())
    }

    /// Tokens for `{"sub":"a","exp":9}` from the HMAC of Python, by the length of the key.
    const KNOWN: [(u8, &str); 3] = [
        (
            47,
            "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhIiwiZXhwIjo5fQ.iiQJ05quSWU3mOlNkVV9OAfVdOfDt5n_AI-T6HNd2l4",
        ),
        (
            48,
            "eyJhbGciOiJIUzM4NCJ9.eyJzdWIiOiJhIiwiZXhwIjo5fQ.oesHC0XOfLvSN5irUoIEEx9AOywbv-eYrT9OxyKuN1lo2fI7kxdegEFem6AjQLXd",
        ),
        (
            64,
            "eyJhbGciOiJIUzUxMiJ9.eyJzdWIiOiJhIiwiZXhwIjo5fQ.HjKGHi--N2GOCPxnvpLSdlgNP1XtEI0NKmxP6lHFhyLFeBq0iFujUt5uHUSwuO8ZfR6SFDN1qd73JU2zdLjKMQ",
        ),
    ];

    #[test]
    fn the_length_of_the_key_selects_the_algorithm_and_other_programs_sign_alike() {
        for (length, known) in KNOWN {
            let tokens = Tokens::new(vec![key(length)]);
            assert_eq!(
                tokens.user(known, Millis(9_999)),
                Ok(Identity::User("a".into(), Session::Foreign))
            );
            assert_eq!(tokens.user(known, Millis(10_000)), Err(Denial::Expired));
            let own = tokens.sign(&tokens.check(known).unwrap()).unwrap();
            assert_eq!(own.split('.').next(), known.split('.').next());
        }
    }

    #[test]
    fn no_changed_or_shortened_token_passes() {
        let (tokens, good) = (Tokens::new(vec![key(99), key(47)]), KNOWN[0].1);
        assert!(tokens.user(good, Millis(0)).is_ok(), "the second key counts");
        for at in 0..good.len() {
            let other = if &good[at..=at] == "A" { "B" } else { "A" };
            for wrong in [
                good[..at].to_owned(),
                format!("{}{other}{}", &good[..at], &good[at + 1..]),
            ] {
                assert!(tokens.user(&wrong, Millis(0)).is_err(), "{wrong}");
            }
        }
        assert_eq!(Tokens::new(Vec::new()).user(good, Millis(0)), Err(Denial::Forged));
    }

    #[test]
    fn spare_bits_at_the_end_of_a_key_are_ignored() {
        let whole = STANDARD_NO_PAD.encode(key(36).0);
        for (length, n_bytes) in [(45, 33), (46, 34), (47, 35)] {
            assert_eq!(TokenKey::read(&whole[..length]), Ok(key(n_bytes)), "{length}");
        }
    }

    #[test]
    fn published_and_weak_keys_are_refused() {
        let sample = format!("SecretKey{}", "0123456789".repeat(6));
        for (text, fault) in [
            (STANDARD_NO_PAD.encode(&sample), "well-known"),
            (sample, "well-known"),
            (
                STANDARD_NO_PAD.encode("ThisIsMyCustomSecretKey012345678") + "=",
                "well-known",
            ),
            (STANDARD_NO_PAD.encode("0123456789".repeat(4)), "guessed"),
            (STANDARD_NO_PAD.encode(key(31).0), "32 bytes"),
        ] {
            let rule = TokenKey::read(&text).unwrap_err().to_string();
            assert!(rule.contains(fault) && !rule.contains(&text), "{rule}");
        }
        assert_eq!(TokenKey::read(&STANDARD_NO_PAD.encode(key(32).0)), Ok(key(32)));
    }
}
