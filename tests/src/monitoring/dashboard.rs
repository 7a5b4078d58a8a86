//! A dashboard, as Grafana reads it.

use serde_json::{Value, json};

/// Rows of panels, and what they can be narrowed to.
#[derive(Debug)]
pub(super) struct Dashboard {
    /// What Grafana knows it by, whatever it is called; it stays, so that a newer file replaces an older one.
    pub(super) uid: &'static str,
    pub(super) title: &'static str,
    pub(super) variables: Vec<Variable>,
    pub(super) rows: Vec<Row>,
}

/// Something to choose above the panels: a label, and the metric that knows its values.
#[derive(Debug)]
pub(super) struct Variable {
    pub(super) name: &'static str,
    pub(super) label: &'static str,
    pub(super) of: &'static str,
}

/// Panels under a heading.
#[derive(Debug)]
pub(super) struct Row {
    pub(super) title: String,
    pub(super) panels: Vec<Panel>,
}

/// One chart, or one number for each line of a query.
#[derive(Debug)]
pub(super) struct Panel {
    pub(super) shape: Shape,
    pub(super) title: String,
    pub(super) description: String,
    /// As Grafana calls it.
    pub(super) unit: &'static str,
    pub(super) queries: Vec<Query>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    Lines,
    Numbers,
}

/// What is asked of Prometheus, and what its lines are called.
#[derive(Debug)]
pub(super) struct Query {
    pub(super) expr: String,
    pub(super) legend: String,
}

/// What narrows metrics of edges to what is chosen above.
pub(super) const EDGES: &str = r#"job=~"$job",region=~"$region",node=~"$node""#;

/// The last change of the format that is used here; newer versions of Grafana read it as well.
const SCHEMA: u32 = 39;

/// Columns that there are.
const WIDTH: usize = 24;

/// What edges are chosen by, beside their job.
pub(super) fn region_and_node() -> [Variable; 2] {
    let regions = r#"wcdn_connections{job=~"$job"}"#;
    let nodes = r#"wcdn_connections{job=~"$job",region=~"$region"}"#;
    [
        Variable { name: "region", label: "region", of: regions },
        Variable { name: "node", label: "node", of: nodes },
    ]
}

impl Dashboard {
    /// Its file: a line for each panel.
    pub(super) fn text(&self) -> String {
        let source = json!({"name": "datasource", "label": "Prometheus", "type": "datasource", "query": "prometheus"});
        let variables: Vec<Value> =
            [source].into_iter().chain(self.variables.iter().map(Variable::json)).collect();
        let head = json!({
            "uid": self.uid,
            "title": self.title,
            "tags": ["wcdn"],
            "schemaVersion": SCHEMA,
            "editable": true,
            "graphTooltip": 1,
            "refresh": "30s",
            "time": {"from": "now-6h", "to": "now"},
            "templating": {"list": variables},
            "links": [{
                "type": "dashboards", "tags": ["wcdn"], "title": "WCDN dashboards", "icon": "external link", "tooltip": "",
                "asDropdown": false, "includeVars": true, "keepTime": true, "targetBlank": false,
            }],
        });
        let head = head.as_object().expect("it is one").iter();
        let head: String = head.map(|(key, value)| format!("  \"{key}\": {value},\n")).collect();
        let panels: Vec<_> = self.panels().iter().map(|panel| format!("    {panel}")).collect();
        format!("{{\n{head}  \"panels\": [\n{}\n  ]\n}}\n", panels.join(",\n"))
    }

    /// Rows and panels, one below the other.
    fn panels(&self) -> Vec<Value> {
        let (mut panels, mut y) = (Vec::new(), 0);
        for Row { title, panels: of_row } in &self.rows {
            let place = json!({"x": 0, "y": y, "w": WIDTH, "h": 1});
            panels.push(json!({
                "id": panels.len() + 1, "type": "row", "title": title, "collapsed": false, "gridPos": place, "panels": [],
            }));
            y += 1;
            let in_line = if of_row.len() == 4 { 4 } else { 3 };
            for line in of_row.chunks(in_line) {
                let is_low = line.iter().all(|panel| panel.shape == Shape::Numbers);
                let (w, h) = (WIDTH / in_line, if is_low { 5 } else { 8 });
                for (n, panel) in line.iter().enumerate() {
                    let place = json!({"x": n * w, "y": y, "w": w, "h": h});
                    panels.push(panel.json(panels.len() + 1, &place));
                }
                y += h;
            }
        }
        panels
    }
}

impl Variable {
    fn json(&self) -> Value {
        let Self { name, label, of } = self;
        let query = format!("label_values({of}, {label})");
        // What has no such label is there as well while nothing is chosen.
        json!({
            "name": name, "type": "query", "datasource": source(), "query": {"query": query, "refId": name},
            "includeAll": true, "allValue": ".*", "multi": true, "refresh": 2, "sort": 1,
            "current": {"selected": true, "text": ["All"], "value": ["$__all"]},
        })
    }
}

impl Panel {
    fn json(&self, id: usize, place: &Value) -> Value {
        let Self { shape, title, description, unit, queries } = self;
        let queries = queries.iter().zip('A'..).map(|(Query { expr, legend }, letter)| {
            // Of a shorter time than four scrapes by the chart there may be no rate.
            json!({
                "refId": letter, "datasource": source(), "expr": expr,
                "legendFormat": legend, "interval": "30s",
            })
        });
        let (queries, defaults) = (queries.collect::<Vec<_>>(), json!({"unit": unit}));
        let (kind, options) = match shape {
            Shape::Lines => ("timeseries", json!({"tooltip": {"mode": "multi", "sort": "desc"}})),
            Shape::Numbers => ("stat", json!({"reduceOptions": {"calcs": ["lastNotNull"]}})),
        };
        json!({
            "id": id, "type": kind, "title": title, "description": description, "gridPos": place, "datasource": source(),
            "fieldConfig": {"defaults": defaults, "overrides": []}, "options": options, "targets": queries,
        })
    }
}

/// The Prometheus that is chosen above the panels.
fn source() -> Value {
    json!({"type": "prometheus", "uid": "${datasource}"})
}
