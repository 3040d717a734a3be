//! A chart of one quantity over time, as SVG.

use askama::Template;

use crate::{format, history::Point};

/// The size of the SVG's coordinate system. The stylesheet stretches it.
const WIDTH: f64 = 600.0;
const HEIGHT: f64 = 100.0;
/// The age up to which the last point counts as the present.
const RECENT_MS: i64 = 15_000;

/// The unit of a chart's values.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Unit {
    Count,
    PerSecond,
    BytesPerSecond,
}

/// A chart with its title and latest value: `{{ chart }}`. Put it in a `card` with `data-live`.
#[derive(Template)]
#[template(path = "ui/chart.html")]
pub(crate) struct Chart {
    title: String,
    unit: Unit,
    points: Vec<Point>,
    /// The value at the upper edge.
    top: f64,
}

impl askama::filters::HtmlSafe for Chart {}

impl Chart {
    /// `points` are ordered by time, as [`History::points`](crate::history::History::points) returns them.
    pub(crate) fn new(title: impl Into<String>, unit: Unit, points: Vec<Point>) -> Self {
        let highest = points.iter().map(|(_, value)| *value).fold(2.0, f64::max);
        let scale = match unit {
            Unit::BytesPerSecond => 1024_f64.powf(highest.log(1024.0).floor()),
            Unit::Count | Unit::PerSecond => 1.0,
        };
        Self {
            title: title.into(),
            unit,
            points,
            top: round_up(highest / scale) * scale,
        }
    }

    fn label(&self, value: f64) -> String {
        match self.unit {
            Unit::Count => format::count(value),
            Unit::PerSecond => format::rate(value),
            Unit::BytesPerSecond => format::byte_rate(value),
        }
    }

    fn latest(&self) -> String {
        self.label(self.points.last().map_or(f64::NAN, |(_, value)| *value))
    }

    fn ticks(&self) -> [String; 3] {
        [self.top, self.top / 2.0, 0.0].map(|value| match self.unit {
            Unit::BytesPerSecond => format::bytes(value),
            Unit::Count | Unit::PerSecond => format::compact(value),
        })
    }

    fn start(&self) -> i64 {
        self.points.first().map_or(0, |(time, _)| *time)
    }

    /// The label of the right edge.
    fn end(&self) -> String {
        let end = self.points.last().map_or(0, |(time, _)| *time);
        match format::now_ms() - end {
            ..RECENT_MS => "now".to_owned(),
            _ => format::ago(end),
        }
    }

    fn x(&self, time: i64) -> f64 {
        let end = self.points.last().map_or(0, |(time, _)| *time);
        (time - self.start()) as f64 / (end - self.start()).max(1) as f64 * WIDTH
    }

    /// The attribute `points` of the line.
    fn line(&self) -> String {
        let coordinates = self.points.iter().map(|(time, value)| {
            let y = HEIGHT * (1.0 - value.max(0.0) / self.top);
            format!("{:.1},{y:.1}", self.x(*time))
        });
        coordinates.collect::<Vec<_>>().join(" ")
    }

    /// The position, time and label of each point as JSON, for `chart.js`.
    fn readings(&self) -> String {
        let points = self.points.iter();
        let readings = points.map(|(time, value)| {
            serde_json::json!([self.x(*time).round(), time, self.label(*value)])
        });
        readings.collect::<serde_json::Value>().to_string()
    }
}

/// The least round number that is not below `value`.
fn round_up(value: f64) -> f64 {
    let magnitude = 10_f64.powf(value.log10().floor());
    let steps = [1.0, 2.0, 3.0, 4.0, 6.0, 8.0].map(|step| step * magnitude);
    steps
        .into_iter()
        .find(|it| *it >= value)
        .unwrap_or(10.0 * magnitude)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_spans_the_width_below_a_round_top() {
        let chart = Chart::new(
            "",
            Unit::BytesPerSecond,
            vec![(10, 0.0), (20, 3584.0), (50, 2048.0)],
        );
        assert_eq!(chart.ticks(), ["4 KiB", "2 KiB", "0 B"]);
        assert_eq!(chart.line(), "0.0,100.0 150.0,12.5 600.0,50.0");
    }
}
