//! Follows the task pages of the manual from top to bottom, in an empty directory, as a reader does.

use anyhow::{Context, Result, ensure};
use cluster_tests::ports::Block;

use super::manual::{ANY_WORD, Comparison, Values, blocks, replace_tokens, run_session_with};
use super::shell::Shell;

/// The ports that the pages show: those of four nodes, and of a database whose health a node checks.
const SHOWN_PORTS: [&str; 5] = ["8848", "8858", "8868", "8878", "5432"];

/// The page that starts the nodes for the other pages.
const PRACTICE: &str = "docs/start/practice.md";
/// The positions of its `console` blocks.
const ONE_NODE: usize = 0;
#[cfg(feature = "full")]
const THREE_NODES: usize = 1;

/// A shell in which each port of a page is replaced by a free one.
struct Reader {
    shell: Shell,
    ports: Values,
    /// The commands that run before those of a page.
    preparation: String,
    _block: Block,
}

impl Reader {
    fn new() -> Result<Self> {
        let block = Block::claim_on("127.0.0.1", SHOWN_PORTS.len());
        let own_port = |(at, shown): (usize, &&str)| ((*shown).to_owned(), block.place(at).port.to_string());
        let shell = Shell::new()?;
        let exports = shell.home().join(".exports");
        Ok(Reader {
            // The pages give the first node no port.
            shell: shell
                .with("ROLLCALL_PORT", &block.place(0).port.to_string())
                .with("BASH_ENV", &exports.to_string_lossy()),
            ports: SHOWN_PORTS.iter().enumerate().map(own_port).collect(),
            preparation: String::new(),
            _block: block,
        })
    }

    /// A reader who first runs this block of [`PRACTICE`].
    fn practising(nodes: usize) -> Result<Self> {
        let mut reader = Reader::new()?;
        let block = blocks(PRACTICE, "console")?.into_iter().nth(nodes);
        reader.preparation = block.context("no such block")?;
        Ok(reader)
    }

    /// Runs all `console` blocks of a page, which must have at least `n_wanted` commands.
    async fn follow(&self, page: &str, n_wanted: usize, stand_ins: &[&str]) -> Result<()> {
        let session = format!("{}{}", self.preparation, blocks(page, "console")?.concat());
        let session = replace_tokens(&session, &self.ports);
        let session: String = session
            .lines()
            .map(|line| with_varying_words(line) + "\n")
            .collect();
        let comparison = Comparison {
            is_whole: true,
            stand_ins,
        };
        let n_commands = run_session_with(&self.shell, &session, &comparison).await?;
        ensure!(n_commands >= n_wanted, "only {n_commands} commands were found");
        Ok(())
    }
}

/// Lets a line of `store`, `members` or `config listeners` fit each leader, id, position in the Raft log, and release.
fn with_varying_words(line: &str) -> String {
    let mut words: Vec<_> = line.split_whitespace().collect();
    let varying: &[usize] = match words[..] {
        ["leader:", _, "(election", _] => &[3],
        ["this", "node:", _, "has", "applied", _, "of", _] => &[2, 5, 7],
        ["member", _, _, "votes,", "at", _] => &[1, 5],
        [_, _, "leader" | "follower", _, _, _, _, _] => &[2, 6],
        [_, _, _, _, _, sdk] if sdk.starts_with("rollcall-client:") => &[5],
        _ => return line.to_owned(),
    };
    for at in varying {
        words[*at] = ANY_WORD;
    }
    words.join(" ")
}

#[tokio::test]
async fn the_commands_for_instances_print_what_the_page_shows() -> Result<()> {
    Reader::practising(ONE_NODE)?
        .follow("docs/use/instances.md", 20, &[])
        .await
}

#[tokio::test]
async fn the_commands_for_configurations_print_what_the_page_shows() -> Result<()> {
    let versions = ["13", "14", "15", "16", "17"];
    Reader::practising(ONE_NODE)?
        .follow("docs/use/configurations.md", 25, &versions)
        .await
}

#[tokio::test]
async fn the_commands_for_change_sets_print_what_the_page_shows() -> Result<()> {
    Reader::practising(ONE_NODE)?
        .follow("docs/use/change-sets.md", 15, &["238", "251", "263"])
        .await
}

#[tokio::test]
async fn the_commands_for_keys_print_what_the_page_shows() -> Result<()> {
    Reader::practising(ONE_NODE)?
        .follow("docs/use/keys.md", 9, &[])
        .await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn the_commands_for_a_review_print_what_the_page_shows() -> Result<()> {
    let digest = "433e398e9d35bc727165173882708a62acccd47d";
    let stand_ins = ["39", "42", "43", "45", digest];
    Reader::new()?.follow("docs/use/review.md", 20, &stand_ins).await
}

#[tokio::test]
async fn the_commands_for_fallbacks_print_what_the_page_shows() -> Result<()> {
    Reader::practising(ONE_NODE)?
        .follow("docs/use/fallbacks.md", 15, &[])
        .await
}

/// `clients/documented.py` runs the programs of this page.
#[tokio::test]
async fn the_commands_that_prepare_the_applications_print_what_the_page_shows() -> Result<()> {
    let reader = Reader::new()?;
    let _node = reader.shell.start("rollcall")?;
    reader.follow("docs/use/applications.md", 4, &[]).await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn the_commands_for_a_rolling_restart_print_what_the_page_shows() -> Result<()> {
    Reader::practising(THREE_NODES)?
        .follow("docs/operate/upgrade.md", 15, &[])
        .await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn the_commands_that_add_and_remove_a_member_print_what_the_page_shows() -> Result<()> {
    Reader::practising(THREE_NODES)?
        .follow("docs/operate/members.md", 10, &[])
        .await
}

#[cfg(feature = "full")]
#[tokio::test]
async fn the_commands_for_two_sites_on_a_laptop_print_what_the_page_shows() -> Result<()> {
    let mut reader = Reader::practising(ONE_NODE)?;
    // A new cluster's lists are then stale for 30 s in place of 55 s, which is long enough for the problem in `status`.
    reader.shell = reader.shell.with("ROLLCALL_ORPHAN_SLOW_EXTRA", "0s");
    reader.follow("docs/operate/sites.md", 20, &["20s"]).await
}
