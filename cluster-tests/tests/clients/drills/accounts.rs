//! The procedures of `users.md` that change the credentials or permissions of running applications.

use anyhow::Result;
use tokio::time::sleep;

use super::fleet::{Fleet, drops_out};
use super::site::{Site, shell};
use super::{NAMESPACE, OPERATOR_DELAY, TOKEN_KEYS};

const NEW_KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

/// PR-3, PR-11
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn applications_return_with_their_permission_and_after_an_unlock() -> Result<()> {
    let site = Site::start(3, "").await?;
    let denied = site.add_user("denied").await?;
    let locked = site.add_user("locked").await?;
    let mut fleet = Fleet::start(&site, &[&denied, &locked]).await?;
    site.run(&format!("rights remove denied {NAMESPACE}:*:* rw"))
        .await?;
    site.restart_in_turn().await;
    site.run("users lock locked").await?;
    sleep(OPERATOR_DELAY).await;
    drops_out(&site, "go-denied").await;
    drops_out(&site, "go-locked").await;
    drops_out(&site, "go-2.2-locked").await;

    site.permit("denied").await?;
    site.run("users unlock locked").await?;
    fleet.works(&site, "after the repair").await;
    site.has_no_problems().await;
    Ok(())
}

/// PR-2, PR-5. Tokens end with a volume snapshot that is older than their user, with `users remove`, and with `users revoke`.
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn status_names_applications_with_ended_tokens_until_they_restart() -> Result<()> {
    let site = Site::start(1, TOKEN_KEYS).await?;
    let removed = site.add_user("orders").await?;
    let revoked = site.add_user("billing").await?;
    site.stop_nodes().await;
    shell(site.cluster.node(0), "cp -a data snapshot").await?;
    site.start_nodes().await;
    let younger = site.add_user("shipping").await?;
    let accounts = [&removed, &revoked, &younger];
    let mut fleet = Fleet::start(&site, &accounts).await?;

    site.stop_nodes().await;
    shell(site.cluster.node(0), "rm -r data && mv snapshot data").await?;
    site.start_nodes().await;
    fleet.give_up(&younger);
    fleet.works(&site, "after the snapshot").await;
    site.add_user("shipping").await?;
    site.run("users remove orders").await?;
    site.add_user_to_role("orders").await?;
    site.run("users revoke billing").await?;
    for account in accounts {
        site.reports("tokensRevoked", &account.name).await;
    }

    drop(fleet);
    let _restarted = Fleet::start(&site, &accounts).await?;
    site.has_no_problems().await;
    Ok(())
}

/// AC-3, AC-4. Both procedures deploy the applications anew between their steps.
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn applications_survive_the_replacement_of_a_password_and_of_a_stolen_key() -> Result<()> {
    let site = Site::start(3, "").await?;
    let old = site.add_user("old").await?;
    let mut fleet = Fleet::start(&site, &[&old]).await?;
    let new = site.add_user("new").await?;
    site.run("tokens rotate-key").await?;
    fleet.works(&site, "after the first rotation").await;

    drop(fleet);
    let mut fleet = Fleet::start(&site, &[&new]).await?;
    site.run("users remove old").await?;
    site.run("tokens rotate-key").await?;
    site.restart_in_turn().await;
    fleet.works(&site, "after the second rotation").await;
    Ok(())
}

/// PR-10
#[tokio::test]
#[ignore = "run by scripts/test.sh interop"]
async fn applications_survive_the_move_to_token_keys() -> Result<()> {
    let with_keys = |keys: &str| format!("token_keys = '{}'", keys.replace("new", NEW_KEY));
    let mut site = Site::start(3, "").await?;
    let user = site.add_user("orders").await?;
    let mut fleet = Fleet::start(&site, &[&user]).await?;
    for keys in ["generated,new", "new,generated"] {
        site.configure(&with_keys(keys))?;
        site.restart_in_turn().await;
        fleet.works(&site, &format!("with {keys}")).await;
    }

    // New logins stand for the wait of `token_life`.
    drop(fleet);
    let mut fleet = Fleet::start(&site, &[&user]).await?;
    site.configure(&with_keys("new"))?;
    site.restart_in_turn().await;
    fleet.works(&site, "with the new key alone").await;
    site.has_no_problems().await;
    Ok(())
}
