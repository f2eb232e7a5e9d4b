//! Which configurations a list, a search or an export means, and how one stands in a list.

use std::ops::ControlFlow;

use rollcall_api_types::configurations::{
    ConfigurationSummary, ConfigurationType, ConfigurationsQuery, MatchingLine,
};
use rollcall_api_types::{ApiError, ErrorDetail, U64};
use rollcall_configs::draft::effective_kind;
use rollcall_configs::table::{Releases, Table};
use rollcall_consensus::parts::configurations::{self as part, Release};
use rollcall_consensus::tables::{ReadRows, RowsError};
use rollcall_core::model::glob;
use rollcall_core::{ConfigurationKey, NameRange, limits};
use rollcall_formats::differences::Typed;
use rollcall_formats::line_search::{Phrase, SHOWN_LINES};

use crate::configs::api_values::{
    attributes, formal_revision, gray_release, kind_of, leading, list, namespace_id, type_of,
};
use crate::configs::request_error::RequestError;
use crate::request::names::configuration_name;
use crate::request::sender::Sender;
use crate::request::text_filter::TextFilter;

/// Longest text to look for, in bytes.
const PHRASE: usize = 1_000;

/// The filters of a query, for one caller.
#[derive(Clone, Debug)]
pub(crate) struct Filter {
    pub(crate) sender: Sender,
    pub(crate) namespace: Option<String>,
    pub(crate) content: Option<Phrase>,
    group: Option<String>,
    text: TextFilter,
    kind: Option<ConfigurationType>,
    application: Option<String>,
    tag: Option<String>,
    only_gray: bool,
}

impl Filter {
    /// An empty value filters nothing, except that of the namespace, which means the default one.
    pub(crate) fn new(query: &ConfigurationsQuery, sender: &Sender) -> Result<Filter, RequestError> {
        let given = |value: &Option<String>| value.clone().filter(|value| !value.is_empty());
        let group = given(&query.group);
        group
            .as_ref()
            .map(|group| limits::check_group(&group.replace('*', "_")))
            .transpose()?;
        given(&query.text).map(|text| phrase("text", &text)).transpose()?;
        let namespace = query.namespace.as_deref().map(namespace_id).transpose()?;
        Ok(Filter {
            sender: sender.clone(),
            namespace: namespace.map(str::to_owned),
            content: given(&query.content)
                .map(|text| phrase("content", &text))
                .transpose()?,
            group,
            text: TextFilter::read("text", query.text.as_deref())?,
            kind: query.kind,
            application: given(&query.application),
            tag: given(&query.tag),
            only_gray: query.gray,
        })
    }

    /// The part of the table outside which the filter picks nothing.
    pub(crate) fn range(&self) -> NameRange<'_> {
        NameRange::around(
            self.namespace.as_deref(),
            self.group.as_deref().unwrap_or_default(),
            "",
        )
    }

    /// Visits what the filter can pick, as [`Table::scan_range`] does.
    pub(crate) fn scan(
        &self,
        table: &Table,
        after: Option<&ConfigurationKey>,
        visit: impl FnMut(&ConfigurationKey, &Releases) -> ControlFlow<()>,
    ) {
        let range = self.range();
        match self.only_gray {
            true => table.scan_gray(range, after, visit),
            false => table.scan_range(range, after, visit),
        }
    }

    /// True when all filters hold but that of the content. Does not check the right.
    pub(crate) fn picks(&self, key: &ConfigurationKey, release: &Release, has_gray: bool) -> bool {
        let said = &release.attributes;
        let fits = |wanted: &Option<String>, text: Option<&str>| {
            wanted
                .as_ref()
                .is_none_or(|wanted| text.is_some_and(|text| glob::matches(wanted, text)))
        };
        let has_tag = |wanted: &str| {
            list(said.tags.as_deref().unwrap_or_default()).any(|tag| glob::matches(wanted, tag))
        };
        self.namespace
            .as_deref()
            .is_none_or(|wanted| wanted == key.namespace())
            && fits(&self.group, Some(key.group()))
            && (has_gray || !self.only_gray)
            && fits(&self.application, said.app.as_deref())
            && self.tag.as_deref().is_none_or(has_tag)
            && self
                .kind
                .is_none_or(|wanted| wanted == type_of(effective_kind(key.data_id(), said)))
            && (self.text.is_in_name(key.group(), key.data_id())
                || self.text.is_in(said.description.as_deref().unwrap_or_default()))
    }

    /// A configuration as an item of a list, without matches.
    pub(super) fn summary(
        &self,
        key: &ConfigurationKey,
        releases: &Releases,
    ) -> Option<ConfigurationSummary> {
        Some(ConfigurationSummary {
            gray: releases.gray().map(|gray| gray_release(gray)).collect(),
            ..self.summary_of(key, leading(releases)?)
        })
    }

    /// The same without gray releases.
    pub(super) fn summary_of(&self, key: &ConfigurationKey, release: &Release) -> ConfigurationSummary {
        ConfigurationSummary {
            name: configuration_name(key),
            revision: formal_revision(release),
            attributes: attributes(key, release),
            gray: Vec::new(),
            removed: false,
            matches: Vec::new(),
            match_count: 0,
            may: self.sender.may(key),
        }
    }

    /// The item with its matching lines. `None` when the filter of the content does not hold. Counts the contents that it
    /// can read only by line.
    pub(crate) fn search(
        &self,
        rows: &dyn ReadRows,
        mut item: ConfigurationSummary,
        n_by_line: &mut usize,
    ) -> Result<Option<ConfigurationSummary>, RowsError> {
        let Some(phrase) = &self.content else {
            return Ok(Some(item));
        };
        let gray = item.gray.iter().map(|gray| gray.revision.version);
        let readable = [item.revision.version]
            .into_iter()
            .chain(gray)
            .filter(|_| !item.attributes.encrypted);
        for version in readable.collect::<Vec<U64>>() {
            let text = part::text(rows, version.0)?.unwrap_or_default();
            let found = phrase.findings_in(Typed {
                kind: kind_of(item.attributes.kind),
                text: &String::from_utf8_lossy(&text),
            });
            item.match_count += found.n_lines;
            *n_by_line += usize::from(found.is_only_by_line);
            item.matches
                .extend(found.lines.into_iter().map(|found| MatchingLine {
                    version,
                    line: found.line,
                    column: found.column,
                    text: found.text,
                }));
        }
        item.matches.truncate(SHOWN_LINES);
        Ok((item.match_count > 0).then_some(item))
    }
}

fn phrase(field: &str, text: &str) -> Result<Phrase, ApiError> {
    match text.len() > PHRASE || text.contains(['\r', '\n']) {
        true => Err(
            ApiError::invalid(field, format_args!("want one line of at most {PHRASE} bytes"))
                .because(ErrorDetail::ByteLength { min: 0, max: PHRASE }),
        ),
        false => Ok(Phrase::new(text)),
    }
}
