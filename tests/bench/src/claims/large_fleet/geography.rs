//! Twenty regions, and the network delay between them.

use std::time::Duration;

const EARTH_RADIUS_KM: f64 = 6_371.0;
const FIBER_KM_PER_SECOND: f64 = 200_000.0;

/// Assumed length of a route, relative to the great-circle distance.
const DETOUR: f64 = 1.5;

/// One-way delay within a region.
const LOCAL_DELAY: Duration = Duration::from_micros(500);

/// The location of a region, in degrees.
#[derive(Debug, Clone, Copy)]
pub(super) struct City {
    pub(super) name: &'static str,
    latitude: f64,
    longitude: f64,
}

/// All regions. The control plane runs in the first.
pub(super) const CITIES: [City; 20] = [
    City { name: "ashburn", latitude: 39.0, longitude: -77.5 },
    City { name: "chicago", latitude: 41.9, longitude: -87.6 },
    City { name: "dallas", latitude: 32.8, longitude: -96.8 },
    City { name: "san-jose", latitude: 37.3, longitude: -121.9 },
    City { name: "mexico-city", latitude: 19.4, longitude: -99.1 },
    City { name: "sao-paulo", latitude: -23.6, longitude: -46.6 },
    City { name: "santiago", latitude: -33.4, longitude: -70.7 },
    City { name: "london", latitude: 51.5, longitude: -0.1 },
    City { name: "frankfurt", latitude: 50.1, longitude: 8.7 },
    City { name: "stockholm", latitude: 59.3, longitude: 18.1 },
    City { name: "madrid", latitude: 40.4, longitude: -3.7 },
    City { name: "lagos", latitude: 6.5, longitude: 3.4 },
    City { name: "johannesburg", latitude: -26.2, longitude: 28.0 },
    City { name: "dubai", latitude: 25.2, longitude: 55.3 },
    City { name: "mumbai", latitude: 19.1, longitude: 72.9 },
    City { name: "singapore", latitude: 1.4, longitude: 103.8 },
    City { name: "hong-kong", latitude: 22.3, longitude: 114.2 },
    City { name: "seoul", latitude: 37.6, longitude: 127.0 },
    City { name: "tokyo", latitude: 35.7, longitude: 139.7 },
    City { name: "sydney", latitude: -33.9, longitude: 151.2 },
];

impl City {
    /// Returns the one-way delay to `other`, without jitter.
    pub(super) fn delay_to(self, other: Self) -> Duration {
        let from = self.latitude.to_radians();
        let to = other.latitude.to_radians();
        let apart = (self.longitude - other.longitude).to_radians();
        let cosine = from.sin() * to.sin() + from.cos() * to.cos() * apart.cos();
        let distance = EARTH_RADIUS_KM * cosine.clamp(-1.0, 1.0).acos();
        LOCAL_DELAY + Duration::from_secs_f64(distance * DETOUR / FIBER_KM_PER_SECOND)
    }
}
