//! What release 0.6.0 exported of this crate, so that programs written against it still compile.

use futures_util::future::BoxFuture;

use crate::site_client::{ResponseLimits, SiteClient, SiteError};

/// A whole response.
pub struct SiteResponse {
    /// The HTTP status.
    pub status: u16,
    /// The body.
    pub body: Vec<u8>,
}

impl SiteClient {
    /// [`SiteClient::send`] without headers.
    ///
    /// # Errors
    /// The same.
    #[doc(hidden)]
    pub fn post(
        &self,
        url: String,
        json: String,
        limits: ResponseLimits,
    ) -> BoxFuture<'_, Result<SiteResponse, SiteError>> {
        Box::pin(async move {
            let response = self.send(url, &[], json, limits).await?;
            Ok(SiteResponse {
                status: response.status().as_u16(),
                body: response.into_body(),
            })
        })
    }
}
