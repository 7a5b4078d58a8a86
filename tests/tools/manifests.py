"""Manifests of Kubernetes, as others read them.

manifests.py read FOLDER              prints those of all its files as a list of JSON
manifests.py check FOLDER VERSION...  prints each violation of the schemas of these Kubernetes versions
"""

import functools
import json
import pathlib
import sys

import yaml

# What others add to Kubernetes, and has schemas elsewhere.
OTHERS = ["cert-manager.io/v1", "gateway.networking.k8s.io/v1", "monitoring.coreos.com/v1"]


@functools.cache
def load_schemas():
    """Imports the validator on first use. The import takes longer than all of `read`."""
    import kubernetes_validate as schemas

    # It reads megabytes of definitions for each manifest.
    schemas.utils.schema_contents = functools.cache(schemas.utils.schema_contents)
    return schemas


def read(folder):
    for path in sorted(pathlib.Path(folder).iterdir()):
        yield from filter(None, yaml.load_all(path.read_text("utf-8"), yaml.CSafeLoader))


def check(manifest, versions):
    schemas = load_schemas()
    for version in versions:
        try:
            schemas.validate(manifest, version, strict=True)
        except schemas.ValidationError as error:
            yield f"{version}: {'.'.join(map(str, error.path))}: {error.message}"
        except schemas.SchemaNotFoundError as error:
            yield error.message


def main(what, folder, *versions):
    if what == "read":
        json.dump(list(read(folder)), sys.stdout)
        return
    if not versions:
        sys.exit("check needs at least one Kubernetes version")
    # Releases have many identical manifests, and validation is slow.
    distinct = {repr(manifest): manifest for manifest in read(folder)}
    for manifest in distinct.values():
        if manifest["apiVersion"] not in OTHERS:
            for problem in check(manifest, versions):
                print(f"{manifest['kind']} {manifest['metadata']['name']}, {problem}")


main(*sys.argv[1:])
