//! Chooses the constants of the detector, and measures them on series that they were not chosen on.
//!
//! `SERIES` has `labels.json` (the anomalous spans, by corpus and series) and `CORPUS/SERIES.csv`. The corpus `nab` counts
//! with the score of the Numenta Anomaly Benchmark, the others with F1. `HELD_OUT` names a folder for the anomalies of each
//! series under constants that were chosen without it, for other scorers.

#![allow(clippy::unwrap_used)]

use std::{collections::BTreeMap, env, f64::consts::TAU, fs, path::Path};

use fastrand::Rng;
use mainstay_analysis::foresight::{Detector, Tuning, float};

const MINUTE: i64 = 60_000;
const FOLDS: usize = 5;
const SHUFFLES: u64 = 20;

struct Labelled {
    corpus: String,
    name: String,
    points: Vec<(i64, f64)>,
    /// The first and last index of each anomaly.
    spans: Vec<(usize, usize)>,
}

#[derive(Clone, Copy, Default)]
struct Tally {
    nab: f64,
    events: f64,
    caught: f64,
    false_alerts: f64,
    days: f64,
}

type Tallies<'a> = BTreeMap<&'a str, Tally>;

fn candidates() -> Vec<Tuning> {
    let mut all = vec![Tuning::CHOSEN];
    let mut vary = |values: &[f32], field: fn(&mut Tuning) -> &mut f32| {
        let with = |(mut tuning, value): (Tuning, &f32)| {
            *field(&mut tuning) = *value;
            tuning
        };
        all = all.iter().flat_map(|tuning| values.iter().map(move |value| with((*tuning, value)))).collect();
    };
    vary(&[1.05, 1.1, 1.2], |of| &mut of.level_margin);
    vary(&[1.15, 1.25, 1.4], |of| &mut of.profile_margin);
    vary(&[3.0, 4.0], |of| &mut of.least_envelope);
    vary(&[30.0, 60.0], |of| &mut of.memory_days);
    vary(&[8.0, 10.0], |of| &mut of.least_jump);
    vary(&[2.25, 2.75], |of| &mut of.jump_margin);
    all
}

fn read(folder: &Path) -> Vec<Labelled> {
    let labels = fs::read_to_string(folder.join("labels.json")).unwrap();
    let labels: BTreeMap<String, BTreeMap<String, Vec<(i64, i64)>>> = serde_json::from_str(&labels).unwrap();
    let mut all = Vec::new();
    for (corpus, series) in labels {
        for (name, mut spans) in series {
            let text = fs::read_to_string(folder.join(&corpus).join(format!("{name}.csv"))).unwrap();
            let point = |line: &str| {
                Some((1000 * line.split(',').next()?.parse::<i64>().ok()?, line.rsplit(',').next()?.parse().ok()?))
            };
            let mut points: Vec<(i64, f64)> = text.lines().filter_map(point).collect();
            points.dedup_by_key(|(at, _)| *at);
            spans.sort_unstable();
            let before = |second: i64| points.partition_point(|(at, _)| *at < 1000 * second);
            let spans = spans.iter().map(|(from, to)| (before(*from), before(to + 1) - 1)).collect();
            all.push(Labelled { corpus: corpus.clone(), name, points, spans });
        }
    }
    all
}

fn between(random: &mut Rng, low: f64, high: f64) -> f64 {
    low + (high - low) * random.f64()
}

/// Each order of magnitude is as likely.
fn spread(random: &mut Rng, low: f64, high: f64) -> f64 {
    between(random, low.ln(), high.ln()).exp()
}

fn gaussian(random: &mut Rng) -> f64 {
    (-2.0 * (1.0 - random.f64()).ln()).sqrt() * (TAU * random.f64()).cos()
}

/// Few public series have the operator's own rate. This one has a sample a minute: a smooth daily curve with noise, and
/// sudden deviations, of which the larger ones are anomalies.
fn synthesize(seed: u64) -> Labelled {
    let random = &mut Rng::with_seed(seed);
    let waves =
        [1.0, 2.0, 3.0].map(|times| (times, between(random, 0.05, 0.4) / times, between(random, 0.0, TAU)));
    let (noise, rate) = (spread(random, 0.004, 0.04), spread(random, 1.0 / 3_000.0, 1.0 / 500.0));
    let (mut points, mut spans, mut fast, mut slow, mut event) = (Vec::new(), Vec::new(), 0.0, 0.0, (0, 0.0));
    for minute in 0..25_000 {
        let day = float(minute) / 1_440.0;
        let level =
            1.0 + waves.map(|(times, size, phase)| size * (TAU * times * day + phase).sin()).iter().sum::<f64>();
        (fast, slow) = (0.9 * fast + 0.35 * gaussian(random), 0.9995 * slow + 0.002 * gaussian(random));
        if minute >= event.0 && random.f64() < rate {
            let size = spread(random, 4.0, 70.0);
            let length = {
                let exact = spread(random, 1.0, 30.0);
                (1..30_usize).find(|whole| float(*whole) + 0.5 > exact).unwrap_or(30)
            };
            event = (minute + length, if random.bool() { size } else { -size });
            // People do not label by an exact threshold.
            spans.extend((size * (0.45 * gaussian(random)).exp() > 15.0).then_some((minute, event.0)));
        }
        let off = gaussian(random) + fast + if minute < event.0 { event.1 } else { 0.0 };
        points.push((i64::try_from(minute).unwrap() * MINUTE, (level * slow.exp() + noise * off).max(0.0)));
    }
    Labelled { corpus: "synthetic".into(), name: seed.to_string(), points, spans }
}

fn detect(series: &Labelled, tuning: &Tuning) -> Vec<usize> {
    let mut detector = Detector::default();
    let mut begins = |(at, value): (i64, f64)| detector.observe(tuning, at, value).is_some_and(|of| of.is_new);
    (0..series.points.len()).filter(|index| begins(series.points[*index])).collect()
}

/// NAB's standard profile: an early alert in a span earns up to 1, a missed span costs 1, a false alert up to 0.11. For F1
/// an alert may be ten samples late. The beginning only teaches.
fn judge(series: &Labelled, alerts: &[usize]) -> Tally {
    let worth = |place: f64| 2.0 / (1.0 + (5.0 * place).exp()) - 1.0;
    let start = (series.points.len() * 15 / 100).min(750);
    let alerts = &alerts[alerts.partition_point(|alert| *alert < start)..];
    let days = float(series.points[series.points.len() - 1].0 - series.points[start].0) / float(1_440 * MINUTE);
    let mut tally = Tally { days, ..Tally::default() };
    for &(first, last) in series.spans.iter().filter(|(_, last)| *last >= start) {
        let earliest = alerts.iter().find(|alert| (first..=last).contains(alert));
        tally.nab +=
            earliest.map_or(-1.0, |at| worth(-float(last + 1 - at) / float(last + 1 - first)) / worth(-1.0));
        tally.caught += f64::from(alerts.iter().any(|alert| (first..=last + 10).contains(alert)));
        tally.events += 1.0;
    }
    for &alert in alerts {
        let before = series.spans.iter().rfind(|(first, _)| *first <= alert);
        tally.false_alerts += f64::from(before.is_none_or(|(_, last)| alert > last + 10));
        tally.nab += match before {
            Some((_, last)) if alert <= *last => 0.0,
            Some((first, last)) => 0.11 * worth(float(alert - last) / float(last.abs_diff(*first).max(1))),
            None => -0.11,
        };
    }
    tally
}

fn add_up<'a>(judged: impl Iterator<Item = (&'a Labelled, Tally)>) -> Tallies<'a> {
    let mut sums = Tallies::new();
    for (series, tally) in judged {
        let sum = sums.entry(&series.corpus).or_default();
        (sum.nab, sum.events, sum.caught) =
            (sum.nab + tally.nab, sum.events + tally.events, sum.caught + tally.caught);
        (sum.false_alerts, sum.days) = (sum.false_alerts + tally.false_alerts, sum.days + tally.days);
    }
    sums
}

impl Tally {
    fn nab_score(self) -> f64 {
        50.0 * (self.nab + self.events) / self.events
    }

    fn f1(self) -> f64 {
        2.0 * self.caught / (self.caught + self.false_alerts + self.events)
    }
}

/// NAB counts twice: its score moves half as much as F1 between good and bad constants.
fn merit(sums: &Tallies<'_>) -> f64 {
    sums.iter().map(|(corpus, sum)| if *corpus == "nab" { sum.nab_score() / 50.0 } else { sum.f1() }).sum()
}

fn print(title: &str, sums: &Tallies<'_>) {
    println!("{title}");
    for (corpus, sum) in sums {
        let (nab, f1, daily) = (sum.nab_score(), sum.f1(), sum.false_alerts / sum.days);
        println!("  {corpus:10} NAB {nab:5.1}  F1 {f1:.3}  false alerts a day {daily:.3}");
    }
}

#[test]
#[ignore = "needs labelled series"]
fn shipped_constants_are_the_best_and_hold_on_other_series() {
    let folder = env::var("SERIES").expect("SERIES names a folder of labelled series");
    let mut all = read(Path::new(&folder));
    let public = all.len();
    all.extend((0..16).map(synthesize));
    let candidates = candidates();
    let tally = |tuning| all.iter().map(|series| judge(series, &detect(series, tuning))).collect::<Vec<_>>();
    let tallies: Vec<_> = candidates.iter().map(tally).collect();
    let sums = |candidate: usize, on: &[usize]| add_up(on.iter().map(|at| (&all[*at], tallies[candidate][*at])));
    let choose = |on: &[usize]| {
        let merits = (0..candidates.len()).map(|candidate| (merit(&sums(candidate, on)), candidate));
        merits.max_by(|a, b| a.0.total_cmp(&b.0)).unwrap().1
    };
    let (mut order, mut held_out) = ((0..all.len()).collect::<Vec<_>>(), Vec::new());
    for seed in 0..SHUFFLES {
        Rng::with_seed(seed).shuffle(&mut order);
        for fold in order.chunks(all.len().div_ceil(FOLDS)) {
            let chosen = choose(&order.iter().copied().filter(|at| !fold.contains(at)).collect::<Vec<_>>());
            held_out.extend(fold.iter().map(|at| (*at, chosen)));
        }
    }
    if let Ok(folder) = env::var("HELD_OUT") {
        for (at, chosen) in held_out[..all.len()].iter().filter(|(at, _)| *at < public) {
            let series = &all[*at];
            let times =
                detect(series, &candidates[*chosen]).into_iter().map(|alert| series.points[alert].0 / 1000);
            let rows: Vec<_> = ["time".to_owned()].into_iter().chain(times.map(|time| time.to_string())).collect();
            fs::write(Path::new(&folder).join(format!("{}.csv", series.name)), rows.join("\n")).unwrap();
        }
    }
    let (best, held_out) =
        (choose(&order), add_up(held_out.iter().map(|(at, chosen)| (&all[*at], tallies[*chosen][*at]))));
    print(
        &format!("held out ({FOLDS} folds, mean of {SHUFFLES} shuffles, {} candidates)", candidates.len()),
        &held_out,
    );
    print(&format!("chosen on all: {:?}", candidates[best]), &sums(best, &order));
    assert_eq!(candidates[best], Tuning::CHOSEN);
    assert!(held_out["nab"].nab_score() >= 65.0 && held_out["azure"].f1() >= 0.5);
}
