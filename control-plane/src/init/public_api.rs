//! The settings of `init --public-api`. The edge terminates TLS, because it has the host's certificate.

const PORT: u16 = 8443;

/// The edge's source address. Local clients connect from 127.0.0.1, so they need no PROXY header.
const SOURCE: &str = "127.0.0.2";

/// Adds the settings to the rendered configuration files.
pub(super) fn configure(host: &str, control_plane: &mut String, edge: &mut String) {
    let url = format!("https://{host}:{PORT}");
    *control_plane = control_plane
        .replace("through an SSH tunnel", &format!("at {url}"))
        .replace("\n[uploads]\n", &format!("\n[uploads]\npublic_url = \"{url}\"\n"));
    *control_plane += &format!(
        "\n# The edge forwards API connections from this address; see api_proxy in edge.toml.\n\
         [proxy]\n\
         trusted = [\"{SOURCE}/32\"]\n\
         protocol = true\n"
    );
    *edge += &format!(
        "\n# Serves the control plane's API and dashboard with this edge's certificate.\n\
         [api_proxy]\n\
         listen = \"0.0.0.0:{PORT}\"\n\
         upstream = \"127.0.0.1:4500\"\n\
         source = \"{SOURCE}\"\n"
    );
}

pub(super) fn next_step(host: &str) -> String {
    format!("Open TCP port {PORT}. The API and the dashboard are at https://{host}:{PORT}")
}
