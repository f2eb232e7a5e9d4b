//! A field at the end of a message, which earlier versions neither send nor read. It has its length in front, so that it can
//! grow although another field follows.

use serde::de::DeserializeOwned;
use serde::ser::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub(crate) fn serialize<T: Serialize, S: Serializer>(value: &T, out: S) -> Result<S::Ok, S::Error> {
    out.serialize_bytes(&postcard::to_stdvec(value).map_err(S::Error::custom)?)
}

pub(crate) fn deserialize<'de, T: DeserializeOwned, D: Deserializer<'de>>(
    rest: D,
) -> Result<Option<T>, D::Error> {
    match <&[u8]>::deserialize(rest) {
        Ok(bytes) => postcard::from_bytes(bytes).map_err(serde::de::Error::custom),
        Err(_) => Ok(None),
    }
}
