//! The cost of anomaly detection beside Random Cut Forest, and the accuracy of forecasts beside seasonal naive and
//! Prometheus' `predict_linear`. Arguments: recordings with one series each, as `time,target,signal,value` in Unix seconds.

#![allow(clippy::disallowed_methods)]

use std::{collections::BTreeMap, error::Error, hint::black_box, time::Instant};

use krcf::{RandomCutForest, RandomCutForestOptions};
use mainstay_analysis::foresight::{Replicas, Seasonal, float, quantile};

const AHEAD: usize = 48;
const WEEK: usize = 168;
const METHODS: [&str; 4] = ["Mainstay", "seasonal naive", "predict_linear over 6 h", "predict_linear over 7 d"];

fn main() -> Result<(), Box<dyn Error>> {
    let mut holds = cost()?;
    let mut daily = Vec::new();
    for file in std::env::args().skip(1) {
        daily.extend(Some(hourly(&std::fs::read_to_string(file)?)).filter(|hours| is_daily(hours)));
    }
    if daily.is_empty() {
        println!("forecasts are not measured: name a folder of recordings with a daily cycle in SERIES");
    } else {
        holds &= accuracy(&daily);
    }
    if holds { Ok(()) } else { Err("a figure misses its goal".into()) }
}

fn cost() -> Result<bool, Box<dyn Error>> {
    let mut random = fastrand::Rng::with_seed(1);
    let mut holds = Replicas::SERIES_BYTES <= 512;
    for replicas in [1, 5] {
        let (mut groups, begun) = (vec![Replicas::default(); 1000 / replicas], Instant::now());
        for minute in 0..5000 {
            for group in &mut groups {
                let values = ["a", "b", "c", "d", "e"].map(|name| (name, 100.0 + random.f64()));
                black_box(group.observe(minute * Replicas::EVERY, &values[..replicas]));
            }
        }
        let nanos = begun.elapsed().as_nanos() / 5_000_000;
        println!(
            "Mainstay, 1,000 series in groups of {replicas}: {nanos} ns a sample, {} bytes a series",
            Replicas::SERIES_BYTES
        );
        holds &= nanos <= 250;
    }
    let options = RandomCutForestOptions {
        dimensions: 1,
        shingle_size: 4,
        num_trees: Some(30),
        sample_size: Some(256),
        random_seed: Some(1),
        ..Default::default()
    };
    let (mut forest, begun) = (RandomCutForest::new(options)?, Instant::now());
    for _ in 0..20_000 {
        let point = [100.0 + random.f32()];
        black_box(forest.score(&point)?);
        forest.update(&point)?;
    }
    let (nanos, bytes) = (begun.elapsed().as_nanos() / 20_000, postcard::to_vec(&forest)?.len());
    println!("Random Cut Forest, 30 trees of 256: {nanos} ns a sample, {bytes} bytes a series when serialized");
    Ok(holds)
}

fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / float(values.len())
}

/// An hour without samples repeats the one before.
fn hourly(text: &str) -> Vec<f64> {
    let mut hours = BTreeMap::<usize, Vec<f64>>::new();
    let row = |line: &str| {
        Some((line.split(',').next()?.parse::<usize>().ok()?, line.rsplit(',').next()?.parse().ok()?))
    };
    for (at, value) in text.lines().filter_map(row) {
        hours.entry(at / 3600).or_default().push(value);
    }
    let lengths = hours.keys().zip(hours.keys().skip(1)).map(|(hour, next)| next - hour);
    hours.values().zip(lengths).flat_map(|(values, length)| vec![mean(values); length]).collect()
}

/// Ten days or more, with an autocorrelation of at least 0.5 after a day that is higher than after half a day.
fn is_daily(hours: &[f64]) -> bool {
    let mean = mean(hours);
    let covariance =
        |lag: usize| hours.iter().zip(&hours[lag..]).map(|(a, b)| (a - mean) * (b - mean)).sum::<f64>();
    hours.len() >= 240 && covariance(24) > (0.5 * covariance(0)).max(covariance(12))
}

/// Least squares, as in Prometheus.
fn linear(past: &[f64], ahead: usize) -> f64 {
    let middle = float(past.len() - 1) / 2.0;
    let times = || (0..past.len()).map(|hour| float(hour) - middle);
    let slope =
        times().zip(past).map(|(at, value)| at * value).sum::<f64>() / times().map(|at| at * at).sum::<f64>();
    mean(past) + slope * (middle + float(ahead))
}

/// Forecasts of 1 to 48 hours, made every seven hours after the first week. Each series has the same weight in the errors.
fn accuracy(daily: &[Vec<f64>]) -> bool {
    let (mut errors, mut coverage, mut ranks) =
        (METHODS.map(|_| Vec::new()), Vec::new(), METHODS.map(|_| Vec::new()));
    for series in daily {
        let (mut own_errors, mut inside) = (METHODS.map(|_| Vec::new()), Vec::new());
        for origin in (WEEK..series.len() - AHEAD).step_by(7) {
            let (past, future) = (&series[..origin], &series[origin..origin + AHEAD]);
            let model = Seasonal::fit(past).expect("a week is enough");
            let limit = quantile(&mut past.to_vec(), 0.99);
            let mut closest = [f64::MIN; 4];
            for (hour, actual) in future.iter().enumerate() {
                let (value, range) = model.predict(float(hour + 1));
                inside.push(f64::from((actual - value).abs() <= range + 1e-9));
                let [short, long] = [6, WEEK].map(|back| linear(&past[origin - back..], hour + 1));
                for (method, predicted) in
                    [value, past[origin - 24 + hour % 24], short, long].into_iter().enumerate()
                {
                    own_errors[method]
                        .push(200.0 * (actual - predicted).abs() / (actual.abs() + predicted.abs()).max(1e-9));
                    // The rivals have no range of their own, and get ours as their scale.
                    closest[method] = closest[method].max((predicted - limit) / range.max(1e-9));
                }
            }
            for (ranks, closest) in ranks.iter_mut().zip(closest) {
                ranks.push((closest, future.iter().any(|value| *value >= limit)));
            }
        }
        coverage.push(100.0 * mean(&inside));
        errors.iter_mut().zip(own_errors).for_each(|(all, own)| all.push(mean(&own)));
    }
    let (errors, areas, coverage) = (errors.map(|of| mean(&of)), ranks.map(|of| area(&of)), mean(&coverage));
    println!("{} series with a daily cycle; the limit is the 99th percentile of the past", daily.len());
    for (method, name) in METHODS.iter().enumerate() {
        println!(
            "{name:<24} sMAPE {:5.1} %   reaches the limit within 48 h: AUC {:.3}",
            errors[method], areas[method]
        );
    }
    println!("the 95 % range holds {coverage:.1} % of the values");
    errors[1..].iter().all(|rival| errors[0] < *rival) && (93.0..=97.0).contains(&coverage) && areas[0] >= 0.75
}

/// The share of pairs in which the case that reached the limit was ranked higher.
fn area(cases: &[(f64, bool)]) -> f64 {
    let of = |reached: bool| cases.iter().filter(move |case| case.1 == reached).map(|case| case.0);
    let wins: f64 =
        of(true).flat_map(|yes| of(false).map(move |no| f64::from(yes > no).midpoint(f64::from(yes >= no)))).sum();
    wins / float(of(true).count() * of(false).count())
}
