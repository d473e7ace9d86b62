//! Converts metrics into signals.

use std::collections::{BTreeMap, HashMap};

use mainstay_core::{
    policy::{Conversion, Pick},
    signal::{
        Mono, Position, Reported, Signal, Unit, Unknown, Value, Wall, float,
        metrics::{Exclusions, How, MOST_WALLETS, OF_THE_MACHINE, Own, known, name_wallet, strip_prefixes},
        text::{excerpt, identifier},
    },
};
use mainstay_resources::policy::{Combine, Exporter};

use super::{
    attestations::Attestations,
    exposition::{self, Format, Series, Sink},
    hermes_backlog::{BacklogPage, Backlogs},
    hermes_gauges::HermesGauges,
    source::Expected,
};

/// The most series of one metric.
pub(super) const MOST_SERIES: usize = 4096;
/// A series with an older timestamp (milliseconds) is invalid.
const OLDEST: i64 = 300_000;
/// A series with a timestamp further in the future (milliseconds) is invalid.
const FURTHEST: i64 = 60_000;

/// The labels by which Substrate, `CometBFT` and Chainlink name the chain of a series.
const CHAIN_LABELS: [&str; 3] = ["chain", "chain_id", "evmChainID"];

/// The labels by which Hermes, rly and Hyperlane name the chain of a series, and its channel.
const PATH_LABELS: [&[&str]; 2] = [&["chain", "src_chain", "remote", "evmChainID"], &["channel", "src_channel"]];

/// The metrics to read. Built once per source.
#[derive(Clone, Debug)]
pub(super) struct Extract {
    wants: Vec<Want>,
    chain: Expected,
    reads: Option<Exporter>,
    /// For each metric name, the wants that use it, and their part in it.
    by_name: HashMap<String, Vec<(usize, Part)>>,
    /// A bit set of the hashes of all wanted names. It rejects most names on a page cheaply.
    filter: Box<[u64; 64]>,
}

/// One wanted metric.
#[derive(Clone, Debug)]
struct Want {
    signal: Signal,
    name: String,
    labels: Vec<(String, String)>,
    without: Exclusions,
    /// Whether it describes a node of one chain, and so must not be combined across chains.
    of_one_chain: bool,
    /// `None`: more than one series is an error.
    combine: Option<Combine>,
    how: How,
    own: Option<Own>,
    unless: Option<&'static str>,
}

/// The role of a metric for a want.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Part {
    /// The value itself.
    Itself,
    /// The total that the value is a part of.
    Whole,
    /// The identity of the polled node.
    Identity,
    /// The flag that leaves out the series of a chain.
    Unless,
}

/// A value or a reason for each signal.
pub(super) type Values = Vec<(Signal, Result<Value, Unknown>)>;

/// The state between two pages.
#[derive(Clone, Debug, Default)]
pub(super) struct Kept {
    /// For the few wants that need it: for each series its value, and since when it has that value.
    series: HashMap<usize, HashMap<u64, (f64, Mono)>>,
    attestations: Attestations,
    backlogs: Backlogs,
    gauges: HermesGauges,
}

/// The wanted series of one page.
pub(super) struct Page<'a> {
    extract: &'a Extract,
    wall: Wall,
    found: Vec<Found>,
    backlog: BacklogPage,
    gauges: HermesGauges,
}

#[derive(Clone, Debug, Default)]
struct Found {
    /// A hash of the labels of each series, and its value.
    series: Vec<(u64, f64)>,
    wholes: Vec<(u64, f64)>,
    /// Hashes of the polled node's identities, or of its chain.
    identities: Vec<u64>,
    /// For each series, a hash of the node or chain that it describes, where that matters.
    about: Vec<u64>,
    /// For each series of a relayer, its chain and its channel.
    paths: Vec<[Option<String>; 2]>,
    /// Hashes of the chains whose series are left out.
    flagged_chains: Vec<u64>,
    /// The lowest balance of each wallet.
    wallets: BTreeMap<String, f64>,
    /// For each file system, a hash of its device; and that of the machine's own disk.
    devices: Vec<Option<u64>>,
    device_of_machine: Option<u64>,
    /// The chain that a series names, if that is not the expected one.
    other_chain: Option<String>,
    error: Option<String>,
}

impl Extract {
    pub fn new(reads: Option<Exporter>, picks: &[Pick], chain: Expected) -> Self {
        let own = picks.iter().map(|pick| Want {
            signal: pick.signal,
            name: pick.at.clone(),
            labels: pick.labels.clone(),
            combine: pick.combine,
            without: &[],
            of_one_chain: false,
            how: if let Conversion::Decimals(places) = pick.conversion {
                How::Decimals(places)
            } else {
                How::AsIs
            },
            own: None,
            unless: None,
        });
        let text = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
        let known = reads.map_or(&[][..], known).iter().map(|metric| Want {
            signal: metric.signal,
            name: metric.name.to_owned(),
            labels: metric.labels.iter().map(text).collect(),
            combine: Some(metric.combine),
            without: metric.without,
            of_one_chain: metric.signal.unit() == Unit::Height
                || matches!(reads, Some(Exporter::Substrate | Exporter::CometBFT))
                || (reads, metric.signal) == (Some(Exporter::Chainlink), Signal::Mempool),
            how: metric.how,
            own: metric.own,
            unless: metric.unless,
        });
        let wants: Vec<Want> = own.chain(known).collect();
        let mut by_name = HashMap::<String, Vec<(usize, Part)>>::new();
        for (index, want) in wants.iter().enumerate() {
            by_name.entry(want.name.clone()).or_default().push((index, Part::Itself));
            if let How::UsedOf(whole) = want.how {
                by_name.entry(whole.to_owned()).or_default().push((index, Part::Whole));
            }
            if let Some(own) = want.own {
                by_name.entry(own.identity.to_owned()).or_default().push((index, Part::Identity));
            }
            if let Some(flag) = want.unless {
                by_name.entry(flag.to_owned()).or_default().push((index, Part::Unless));
            }
        }
        let mut filter = Box::new([0; 64]);
        for name in by_name.keys() {
            let (place, bit) = mark(name);
            filter[place] |= bit;
        }
        Self { wants, chain, reads, by_name, filter }
    }

    pub fn page(&self, wall: Wall) -> Page<'_> {
        let found = vec![Found::default(); self.wants.len()];
        Page { extract: self, wall, found, backlog: BacklogPage::default(), gauges: HermesGauges::default() }
    }

    #[inline]
    fn may_want(&self, name: &str) -> bool {
        let (place, bit) = mark(name);
        self.filter[place] & bit != 0
    }
}

/// A cheap hash with 4096 values: the length of a name, its last byte and its middle byte.
#[inline]
fn mark(name: &str) -> (usize, u64) {
    let bytes = name.as_bytes();
    let byte = |at: usize| bytes.get(at).copied().map_or(0, usize::from);
    let mark = bytes.len() * 131 + byte(bytes.len().saturating_sub(1)) * 31 + byte(bytes.len() / 2) * 7;
    (mark / 64 % 64, 1 << (mark % 64))
}

impl Sink for Page<'_> {
    #[inline]
    fn series(&mut self, series: &Series<'_>) {
        let name = series.plain_name();
        if name.is_empty() || self.extract.may_want(name) {
            self.wanted(&series.name(), series);
        }
        if self.extract.reads == Some(Exporter::Hermes) {
            self.backlog.note(name, series);
            self.gauges.note(name, series);
            for name in strip_prefixes(name) {
                self.backlog.note(name, series);
                if self.extract.may_want(name) {
                    self.wanted(name, series);
                }
            }
        }
    }

    fn bad(&mut self, line: &[u8], why: &str) {
        // An invalid line may be a series of a wanted metric.
        let end = line.iter().position(|byte| matches!(byte, b'{' | b' ' | b'\t')).unwrap_or(line.len());
        let Ok(name) = std::str::from_utf8(&line[..end]) else { return };
        for (index, _) in self.extract.by_name.get(name).into_iter().flatten() {
            self.found[*index].error = Some(format!("{name}: {why}"));
        }
    }
}

impl Page<'_> {
    fn wanted(&mut self, name: &str, series: &Series<'_>) {
        let extract = self.extract;
        let Some(wanted_by) = extract.by_name.get(name) else { return };
        for (index, part) in wanted_by {
            let want = &extract.wants[*index];
            let named = |label: &str| series.labels.get(label).map(|name| hash(&name));
            if let (Part::Identity, Some(own)) = (part, want.own) {
                self.found[*index].identities.extend(named(own.identity_label));
                continue;
            }
            if *part == Part::Unless {
                let flagged = &mut self.found[*index].flagged_chains;
                flagged.extend(named("chain").filter(|_| series.value() > 0.0 && flagged.len() < MOST_SERIES));
                continue;
            }
            let carries =
                |(label, value): &(String, String)| series.labels.get(label).is_some_and(|is| is == *value);
            let excluded =
                |(label, values): (_, &[&str])| series.labels.get(label).is_some_and(|is| values.contains(&&*is));
            let found = &mut self.found[*index];
            if want.signal == Signal::DiskUsedRatio && excluded(("mountpoint", OF_THE_MACHINE)) {
                found.device_of_machine = named("device");
            }
            if !want.labels.iter().all(carries) || want.without.iter().copied().any(excluded) {
                continue;
            }
            let denomination = (want.how == How::Denominated).then(|| series.labels.get("denom")).flatten();
            let Some(value) = float::of_series(want.how, series.value(), denomination.as_deref()) else {
                continue;
            };
            if let Some(error) = out_of_time(series.time(), self.wall) {
                found.error = Some(error);
            }
            if value.is_nan() {
                found.error = Some("NaN".into());
            }
            let key = hash(series.labels.as_str());
            let known = if *part == Part::Whole { &mut found.wholes } else { &mut found.series };
            // Prysm has a series for each key, and may have any number of keys.
            if known.len() >= MOST_SERIES
                && extract.reads == Some(Exporter::EthereumValidator)
                && let (Some(combine @ (Combine::Sum | Combine::Max)), Some((_, rest))) =
                    (want.combine, known.last_mut())
            {
                *rest = if combine == Combine::Sum { *rest + value } else { rest.max(value) };
                continue;
            }
            match known.iter().find(|(other, _)| *other == key) {
                Some((_, before)) if before.to_bits() != value.to_bits() => {
                    found.error = Some("duplicate series with different values".into());
                }
                Some(_) => {}
                None if known.len() >= MOST_SERIES => found.error = Some("too many series".into()),
                None => {
                    known.push((key, value));
                    if *part == Part::Itself {
                        found.note_subject(extract, want, series, value);
                    }
                }
            }
        }
    }

    /// A value or a reason for each signal on the page.
    pub fn values(mut self, kept: &mut Kept, reported: &mut Reported, now: Mono, wall: Wall) -> Values {
        if self.extract.reads == Some(Exporter::Hermes) {
            let absent = kept.gauges.list_absent(std::mem::take(&mut self.gauges));
            exposition::read(absent.as_bytes(), Format::Text, &mut self);
        }
        let mut values = Vec::<(Signal, Result<Value, Unknown>)>::new();
        for (index, (want, mut found)) in self.extract.wants.iter().zip(self.found).enumerate() {
            if want.own.is_some() || !found.identities.is_empty() {
                found.leave_own();
            } else if found.about.windows(2).any(|pair| pair[0] != pair[1]) {
                found.error = Some("series of several chains: select one by labels".into());
            }
            found.leave_volumes();
            found.drop_flagged_chains();
            if found.series.is_empty() && found.error.is_none() {
                continue;
            }
            if matches!(want.how, How::HeightOfChain | How::EventsOfChain) {
                reported.positions.extend(found.read_positions(want.how));
                continue;
            }
            let before = values.iter().position(|(signal, _)| *signal == want.signal);
            if before.is_some() && want.how != How::Progress {
                continue;
            }
            let waits_since = |channel, since| kept.backlogs.waits_since(&self.backlog, channel, since, now);
            let value = found
                .value(want, kept.series.entry(index).or_default(), waits_since, now, wall)
                .map_err(|why| Unknown::Invalid(excerpt(format!("{}: {why}", want.name).as_bytes())));
            let value = value.and_then(|(value, worst)| {
                if let Some(chain) = found.other_chain.take().filter(|_| found.identities.is_empty()) {
                    return Err(Unknown::WrongChain(chain));
                }
                reported.balances.extend(found.read_balances());
                let value = convert(want, value, wall)?;
                reported
                    .subjects
                    .extend(worst.and_then(|at| found.describe_path(at)).map(|path| (want.signal, path)));
                Ok(value)
            });
            match before {
                Some(place) => values[place].1 = both(&values[place].1, value),
                None => values.push((want.signal, value)),
            }
        }
        kept.series.retain(|_, series| !series.is_empty());
        kept.series.shrink_to_fit();
        kept.backlogs.forget_closed_channels(&self.backlog);
        if self.extract.reads == Some(Exporter::EthereumValidator) {
            kept.attestations.add_age(&mut values, now);
        }
        values
    }
}

impl Found {
    /// Notes what a series is about: series of different things must not be combined.
    fn note_subject(&mut self, extract: &Extract, want: &Want, series: &Series<'_>, value: f64) {
        let read = |labels: &[&str]| labels.iter().find_map(|label| series.labels.get(label));
        let named = |label: &str| read(&[label]).map_or(0, |name| hash(&name));
        if matches!(extract.reads, Some(Exporter::Hermes | Exporter::Rly | Exporter::Hyperlane)) {
            self.paths.push(PATH_LABELS.map(|labels| Some(identifier(&read(labels)?))));
        }
        if let Some(own) = want.own {
            self.about.push(named(own.label));
        } else if want.of_one_chain {
            let chain = read(&CHAIN_LABELS).unwrap_or_default();
            self.about.push(hash(&chain));
            self.identities.extend(extract.chain.is_named(&chain).then(|| hash(&chain)));
            // Other software has names in its labels that are not the chain's id.
            if extract.reads == Some(Exporter::CometBFT)
                && !chain.is_empty()
                && extract.chain.check(&[&chain]).is_err()
            {
                self.other_chain = Some(excerpt(chain.as_bytes()));
            }
        } else if want.signal == Signal::WalletBalance && want.combine == Some(Combine::Min) {
            let lowest = self.wallets.entry(name_wallet(|label| series.labels.get(label))).or_insert(value);
            *lowest = lowest.min(value);
        } else if want.signal == Signal::DiskUsedRatio {
            // A Secret or the token of a service account is no disk of the chain either.
            self.devices
                .push(read(&["device"]).filter(|device| device != "tmpfs" && device != "shm").map(|of| hash(&of)));
        }
    }

    fn read_balances(&self) -> impl Iterator<Item = (String, i64)> {
        let wallets = self.wallets.iter().filter(|_| (2..=MOST_WALLETS).contains(&self.wallets.len()));
        wallets.filter_map(|(name, balance)| {
            Some((name.clone(), float::value(*balance, Unit::Coins).ok()?.micros()?.try_into().ok()?))
        })
    }

    /// An `emptyDir` or a `ConfigMap` is on the machine's disk. That counts only if the pod has no other.
    fn leave_volumes(&mut self) {
        let Some(machine) = self.device_of_machine else { return };
        if self.devices.iter().flatten().any(|device| *device != machine) {
            let mut devices = self.devices.iter();
            self.series.retain(|_| devices.next() != Some(&Some(machine)));
        }
    }

    fn drop_flagged_chains(&mut self) {
        if self.flagged_chains.is_empty() {
            return;
        }
        let is_flagged = |chain: &String| self.flagged_chains.contains(&hash(chain));
        let all = std::mem::take(&mut self.series).into_iter().zip(std::mem::take(&mut self.paths));
        (self.series, self.paths) = all.filter(|(_, [chain, _])| !chain.as_ref().is_some_and(is_flagged)).unzip();
    }

    /// Keeps only the series of the polled node.
    fn leave_own(&mut self) {
        let about = std::mem::take(&mut self.about);
        let of_own = about.iter().map(|node| self.identities.contains(node));
        let series = std::mem::take(&mut self.series).into_iter().zip(of_own);
        self.series = series.filter_map(|(series, own)| own.then_some(series)).collect();
    }

    fn read_positions(&self, how: How) -> impl Iterator<Item = (String, Position)> {
        let position = if how == How::HeightOfChain { Position::Height } else { Position::Events };
        let valid = self.series.iter().zip(&self.paths).filter(|_| self.error.is_none());
        valid.filter_map(move |((_, value), [chain, _])| {
            Some((chain.clone()?, position(float::value(*value, Unit::Count).ok()?.whole()?)))
        })
    }

    fn describe_path(&self, series: usize) -> Option<String> {
        match self.paths.get(series)? {
            [Some(chain), Some(channel)] => Some(format!("{channel} of chain {chain}")),
            [Some(chain), None] => Some(format!("chain {chain}")),
            [None, channel] => channel.clone(),
        }
    }

    /// The combined value and, if it is that of one series, the position of that series.
    fn value(
        &self,
        want: &Want,
        kept: &mut HashMap<u64, (f64, Mono)>,
        mut waits_since: impl FnMut(u64, Mono) -> Mono,
        now: Mono,
        wall: Wall,
    ) -> Result<(f64, Option<usize>), String> {
        if let Some(error) = &self.error {
            return Err(error.clone());
        }
        // Exact: a float holds the milliseconds of any uptime.
        #[expect(clippy::cast_precision_loss)]
        let age = |since: Mono| now.since(since) as f64 / 1000.0;
        let is_same = |one: f64, other: f64| one.to_bits() == other.to_bits();
        let values: Vec<f64> = match want.how {
            How::UsedOf(whole) => {
                let used = self.series.iter().filter_map(|(key, left)| {
                    let (_, whole) = self.wholes.iter().find(|(other, whole)| other == key && *whole > 0.0)?;
                    Some(1.0 - left / whole)
                });
                let used: Vec<_> = used.collect();
                if used.is_empty() {
                    return Err(format!("{whole} is missing or 0"));
                }
                used
            }
            How::Unchanged => self.last_changes(kept, now, is_same).map(age).collect(),
            How::NotZero => {
                self.last_changes(kept, now, |before, value| before > 0.0 && value > 0.0).map(age).collect()
            }
            How::Pending => {
                let changes = self.last_changes(kept, now, |before, value| value > 0.0 && is_same(before, value));
                changes.zip(&self.series).map(|(since, (key, _))| age(waits_since(*key, since))).collect()
            }
            How::PendingSince => {
                let age = |since: f64| if since > 0.0 { (unix(wall) - since).max(0.0) } else { 0.0 };
                self.series.iter().map(|(_, since)| age(*since)).collect()
            }
            How::Was(_) => {
                let ever =
                    |(key, is): &(u64, f64)| (*key, (kept.get(key).map_or(*is, |(was, _)| is.max(*was)), now));
                *kept = self.series.iter().map(ever).collect();
                kept.values().map(|(was, _)| *was).collect()
            }
            How::AsIs
            | How::Decimals(_)
            | How::DividedBy(_)
            | How::Denominated
            | How::Is(_)
            | How::IsNot(_)
            | How::SinceUnix
            | How::HeightOfChain
            | How::EventsOfChain
            | How::Progress => self.series.iter().map(|(_, value)| *value).collect(),
        };
        let with_position = |worst: f64| (worst, values.iter().position(|value| is_same(*value, worst)));
        match want.combine {
            None if values.len() > 1 => {
                Err(format!("{} series, but one expected: select one by labels, or set `combine`", values.len()))
            }
            None | Some(Combine::Sum) => Ok((values.iter().sum(), None)),
            Some(Combine::Min) => Ok(with_position(values.iter().copied().fold(f64::INFINITY, f64::min))),
            Some(Combine::Max) => Ok(with_position(values.iter().copied().fold(f64::NEG_INFINITY, f64::max))),
        }
    }

    /// Since when each series has been unchanged (by `goes_on`). A series that left the page is forgotten.
    fn last_changes(
        &self,
        kept: &mut HashMap<u64, (f64, Mono)>,
        now: Mono,
        goes_on: impl Fn(f64, f64) -> bool,
    ) -> impl Iterator<Item = Mono> {
        let series = self.series.iter().map(|(key, value)| {
            let before = kept.get(key).filter(|(before, _)| goes_on(*before, *value));
            (*key, (*value, before.map_or(now, |(_, since)| *since)))
        });
        *kept = series.collect();
        self.series.iter().map(|(key, _)| kept[key].1)
    }
}

/// Converts a metric's value into the unit of its signal.
fn convert(want: &Want, value: f64, wall: Wall) -> Result<Value, Unknown> {
    let unit = want.signal.unit();
    match want.how {
        How::SinceUnix if value > 0.0 => float::value(unix(wall) - value, unit),
        How::SinceUnix => Err(Unknown::Invalid(format!("{}: not a timestamp", want.name))),
        How::Progress => float::value(value, Unit::Count),
        How::DividedBy(divisor) => float::value((value / f64::from(divisor)).floor(), unit),
        _ => float::value(value, unit),
    }
}

#[expect(clippy::cast_precision_loss, reason = "a float holds seconds since the Unix epoch with fractions")]
fn unix(wall: Wall) -> f64 {
    wall.0 as f64 / 1000.0
}

/// The sum of two progress metrics. An invalid one does not invalidate the other, and a metric that the policy picks is not
/// changed.
fn both(one: &Result<Value, Unknown>, other: Result<Value, Unknown>) -> Result<Value, Unknown> {
    match (one, other) {
        (Ok(Value::Whole(one)), Ok(Value::Whole(other))) => Ok(Value::Whole(one.saturating_add(other))),
        (Ok(one), _) => Ok(one.clone()),
        (Err(_), other) => other,
    }
}

/// A series with a timestamp must be recent.
fn out_of_time(time: Option<i64>, wall: Wall) -> Option<String> {
    let age = wall.0.saturating_sub(time?);
    if age > OLDEST {
        Some(format!("measured {} s ago", age / 1000))
    } else if age < -FURTHEST {
        Some(format!("measured {} s in the future", -(age / 1000)))
    } else {
        None
    }
}

/// FNV-1a. An exporter writes the labels of a series in the same order on every page.
pub(super) fn hash(labels: &str) -> u64 {
    labels
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3))
}
