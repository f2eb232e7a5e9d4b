//! Plays many sequences in step at one side: a write of each, and then the reads of each.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use futures_util::{StreamExt, TryStreamExt, stream};

use super::side::{Observation, Player, Session, Side};
use super::steps::Sequence;
use super::{configurations, discovery};

/// Sequences that have a request under way.
const AT_ONCE: usize = 8;

pub(super) struct Round<'a> {
    session: Session<'a>,
    sequences: &'a [Sequence],
    /// What the last write of each sequence has answered.
    answers: BTreeMap<usize, String>,
}

impl<'a> Round<'a> {
    /// Connects, and subscribes to all services and configurations.
    pub(super) async fn begin(side: &'a Side, sequences: &'a [Sequence]) -> Result<Self> {
        let round = Round {
            session: Session::open(side, sequences).await?,
            sequences,
            answers: BTreeMap::new(),
        };
        let all = Vec::from_iter(0..sequences.len());
        round
            .each(&all, discovery::subscribe, configurations::subscribe)
            .await?;
        Ok(round)
    }

    /// Sends step `at` of these sequences.
    pub(super) async fn write(&mut self, numbers: &[usize], at: usize) -> Result<()> {
        let written = self.each(
            numbers,
            async |it| discovery::write(it, at).await,
            async |it| configurations::write(it, at).await,
        );
        self.answers = written.await?;
        self.session.close_connections(at);
        Ok(())
    }

    pub(super) async fn read(&self, numbers: &[usize], at: usize) -> Result<BTreeMap<usize, Observation>> {
        self.session.take_pushes().await?;
        let read = self.each(
            numbers,
            async |it| discovery::read(it, at).await,
            async |it| configurations::read(it, at).await,
        );
        let mut all = read.await?;
        for (number, seen) in &mut all {
            seen.insert("write".into(), self.answers[number].clone());
        }
        Ok(all)
    }

    /// Removes the instances and configurations that are left.
    pub(super) async fn end(self) -> Result<()> {
        let all = Vec::from_iter(0..self.sequences.len());
        self.each(&all, discovery::clean_up, configurations::clean_up)
            .await
            .map(drop)
    }

    async fn each<T>(
        &self,
        numbers: &[usize],
        of_service: impl AsyncFn(Player<'_>) -> Result<T>,
        of_configuration: impl AsyncFn(Player<'_>) -> Result<T>,
    ) -> Result<BTreeMap<usize, T>> {
        let play = async |&number: &usize| {
            let sequence = &self.sequences[number];
            let player = Player {
                session: &self.session,
                sequence,
                number,
            };
            let result = match sequence.is_about_configurations() {
                true => of_configuration(player).await,
                false => of_service(player).await,
            };
            Ok((number, result.with_context(|| format!("in {sequence}"))?))
        };
        stream::iter(numbers)
            .map(play)
            .buffer_unordered(AT_ONCE)
            .try_collect()
            .await
    }
}
