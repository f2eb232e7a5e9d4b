//! What to do about an instance that clients cannot call. The command line and the console have the words.

#[cfg(test)]
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What to do about an instance that clients cannot call.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum Advice {
    /// Enable it, if it may take traffic again.
    Enable,
    /// Wait until the application enables it, or enable it.
    WaitOrEnable,
    /// Reset its weight.
    ResetWeight,
    /// Look at the overrides of its service.
    SeeOverrides,
    /// Register it again, if its removal was a mistake.
    RegisterAgain,
    /// Start the application again, if it should run.
    StartAgain,
    /// Register all instances of the client in one batch.
    UseBatch,
    /// Unlock the account, or give the application another one.
    CheckAccount,
    /// Give the application a new machine token.
    ReplaceToken,
    /// Mend what the refusal of its heartbeats names.
    MendRefusal,
    /// Check whether the process has crashed, or a proxy has dropped its connection.
    CheckCrash,
    /// Check whether the process hangs, or its machine or network is down.
    CheckHang,
    /// Check that the process runs, and reaches the members over HTTP.
    CheckHeartbeats,
    /// Check that the instance listens, and that the members reach it.
    CheckPort,
    /// Check that the application runs, and reaches all members.
    CheckServerList,
    /// Look at the members, and check that the client knows the others.
    CheckMembers,
    /// Look at the log and the settings of the application.
    CheckClient,
    /// Read the log of the member.
    ReadNodeLog,
    /// Compare the data of the members, and look at the application.
    Verify,
    /// Look at the instance in Nacos, where it registers.
    CheckNacos,
    /// Give its application the address of this cluster.
    MoveClient,
    /// Advice of a later version.
    #[serde(other)]
    #[cfg_attr(test, schemars(skip))]
    Other,
}
