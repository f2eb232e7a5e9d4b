//! The keys of a provider, and the check of a token against them. Keys and URLs in a token's header never count.

use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{AlgorithmFamily, DecodingKey, Header, Validation};
use serde::Deserialize;
use serde_json::Value;

use super::{claims, signatures};
use crate::outcome::{ProviderError, refused, unavailable};

/// Longest token, in bytes.
const LONGEST: usize = 64 << 10;
/// Largest number of keys that are tried for a token without `kid`.
const TRIED: usize = 4;
/// By how many seconds the clock of the provider may differ.
pub(super) const SKEW: u64 = 60;

/// The header of a token that a provider could have signed.
pub(super) fn header(token: &str) -> Result<Header, ProviderError> {
    let header = (token.len() <= LONGEST)
        .then(|| jsonwebtoken::decode_header(token).ok())
        .flatten();
    header
        .filter(|header| header.alg.family() != AlgorithmFamily::Hmac && header.crit.is_none())
        .ok_or_else(|| refused("the token is no JWT of at most 64 KiB with an asymmetric signature"))
}

/// A time in a token, in seconds. It may have a fraction.
pub(super) fn seconds(claim: &Value) -> Option<u64> {
    claim.as_f64().map(|time| time as u64)
}

/// The keys for signatures, with their ids.
pub(super) struct KeySet(pub(super) Vec<(Option<String>, DecodingKey)>);

impl KeySet {
    /// Reads a JWKS, and skips keys of other kinds.
    pub(super) fn read(document: &Value) -> Result<KeySet, ProviderError> {
        signatures::install();
        let listed = document["keys"].as_array().into_iter().flatten();
        let keys = listed
            .filter(|key| key["use"] != "enc" && key["kty"] != "oct")
            .filter_map(|key| {
                let jwk = Jwk::deserialize(key).ok()?;
                Some((jwk.common.key_id.clone(), DecodingKey::from_jwk(&jwk).ok()?))
            });
        Some(KeySet(keys.collect()))
            .filter(|set| !set.0.is_empty())
            .ok_or_else(|| unavailable("the provider lists no key for signatures"))
    }

    /// The claims of a token that is valid at `now`, in seconds. `None` when none of these keys has signed it.
    /// Only a token that accompanies a verified one needs no `audiences`.
    pub(super) fn verify(
        &self,
        token: &str,
        issuer: &str,
        audiences: Option<&[String]>,
        now: u64,
    ) -> Result<Option<Value>, ProviderError> {
        let header = header(token)?;
        let mut validation = Validation::new(header.alg);
        validation.set_required_spec_claims(&["iss", "sub", "exp"]);
        validation
            .required_spec_claims
            .extend(audiences.map(|_| "aud".to_owned()));
        validation.validate_aud = audiences.is_some();
        let audiences = audiences.unwrap_or_default();
        validation.set_audience(audiences);
        validation.validate_exp = false; // The library would read the clock of the machine, with its steps.
        let fitting = self.0.iter().filter(|(id, key)| {
            key.family() == header.alg.family() && (header.kid.is_none() || *id == header.kid)
        });
        for (_, key) in fitting.take(TRIED) {
            return match jsonwebtoken::decode::<Value>(token, key, &validation) {
                Ok(data) => check_claims(data.claims, issuer, now).map(Some),
                Err(error) => Err(match error.kind() {
                    ErrorKind::InvalidSignature => continue,
                    ErrorKind::InvalidAudience => {
                        refused(format_args!("the claim aud lacks {}", audiences.join(" or ")))
                    }
                    ErrorKind::MissingRequiredClaim(name) => {
                        refused(format_args!("the token lacks the claim {name}"))
                    }
                    _ => refused("the token is malformed"),
                }),
            };
        }
        Ok(None)
    }
}

fn check_claims(claims: Value, issuer: &str, now: u64) -> Result<Value, ProviderError> {
    let is_early = |name| {
        claims
            .get(name)
            .is_some_and(|time| seconds(time).is_none_or(|time| time > now + SKEW))
    };
    if claims["iss"] != issuer {
        Err(refused(format_args!(
            "the issuer is {}, want {issuer}",
            claims["iss"]
        )))
    } else if seconds(&claims["exp"]).is_none_or(|end| end.saturating_add(SKEW) < now) {
        Err(ProviderError::Expired)
    } else if is_early("nbf") || is_early("iat") {
        Err(refused("the token is not valid yet; compare the clocks"))
    } else if claims["sub"] == "" || claims.get("events").is_some() || claims::is_refresh_token(&claims) {
        Err(refused("the token stands for no login"))
    } else {
        Ok(claims)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Tokens of the issuer `i` for the audience `a`, valid from 1000 to 2000. npm's `jose` has signed one with each algorithm.
    fn samples() -> (KeySet, Vec<String>) {
        let document: Value = serde_json::from_str(include_str!("sample_tokens.json")).unwrap();
        (
            KeySet::read(&document).unwrap(),
            Vec::deserialize(&document["tokens"]).unwrap(),
        )
    }

    fn passes(issuer: &str, audience: &str, now: u64) -> bool {
        let (keys, tokens) = samples();
        matches!(
            keys.verify(&tokens[0], issuer, Some(&[audience.into()]), now),
            Ok(Some(_))
        )
    }

    #[test]
    fn each_algorithm_takes_only_its_own_signature() {
        let (keys, tokens) = samples();
        assert_eq!(tokens.len(), 9);
        for (token, other) in tokens
            .iter()
            .flat_map(|token| tokens.iter().map(move |other| (token, other)))
        {
            let mixed = [
                token.rsplit_once('.').unwrap().0,
                other.rsplit_once('.').unwrap().1,
            ]
            .join(".");
            assert_eq!(
                keys.verify(&mixed, "i", None, 1_000).unwrap().is_some(),
                token == other,
                "{mixed}"
            );
        }
    }

    #[test]
    fn clocks_may_differ_by_a_minute() {
        assert_eq!(
            [939, 940, 2_060, 2_061].map(|now| passes("i", "a", now)),
            [false, true, true, false]
        );
    }

    #[test]
    fn issuer_and_audience_are_exact() {
        assert!(!passes("I", "a", 1_000) && !passes("i", "A", 1_000));
    }
}
