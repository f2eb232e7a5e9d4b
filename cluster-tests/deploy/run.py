"""Tests of the image and of compose files, with a real Docker engine and an official client.

    scripts/test.sh deploy

The arguments name groups of tests: build, compose, image, manifests, recreation, release, upgrades.
"""

import concurrent.futures
import functools
import multiprocessing
import sys
import time

import cluster
import image
import manifests
import recreation
import release
import upgrades
import volumes
from engine import Place, clean, compose, run

# Most of the time a test waits for a node, so several run at a time, each in a process of its own.
WORKERS = 3


def of_build():
    yield "a program that the Dockerfile builds names the commit of the clone", image.names_its_commit


def of_compose():
    yield "the cluster survives its containers", cluster.survives_its_containers
    yield "the compose files publish their ports only on loopback", manifests.examples_publish_only_on_loopback


def of_image():
    if run("docker", "images", "-q", "next-version"):
        run("docker", "build", "--build-arg", "BUILD_BASE=next-version", "-t", "rollcall-next", ".")
        yield "the cluster is updated node by node, and back", cluster.is_updated_node_by_node
    yield "the image is small", image.is_small
    yield "the image has the copyright notices of its own packages", image.has_the_notices_of_its_packages
    yield "the image has the public CAs", image.has_the_public_authorities
    yield "the image tells Docker how to treat it", image.tells_docker_how_to_treat_it


def of_manifests():
    yield "volumes that fail lose nothing", volumes.that_fail_lose_nothing
    yield "members by DNS keep their data at new addresses", manifests.members_by_dns_keep_their_data
    for path in manifests.ALL:
        yield f"manifest {path.stem}", functools.partial(manifests.behaves, path)


def of_recreation():
    yield "a cluster without volumes is replaced node by node", recreation.cluster_without_volumes_is_replaced_node_by_node
    yield "a volume replaces the database of Nacos", recreation.volume_replaces_the_database


def of_release():
    yield "package, archive and image of a release have one program", release.has_one_program
    yield "the image of a release is small", release.image_is_small
    yield "the image of a release runs three nodes", release.image_runs_three_nodes


def of_upgrades():
    upgrades.build_former_image()
    yield "a cluster of 0.9.0 with logins gets its first secret node by node", upgrades.cluster_with_logins_gets_its_first_secret
    yield "an open cluster of 0.9.0 is upgraded and taken back", upgrades.open_cluster_is_upgraded_and_taken_back


def tests():
    """Names the tests of the wanted groups, the longest ones of each first."""
    groups = {
        "build": of_build,
        "compose": of_compose,
        "image": of_image,
        "manifests": of_manifests,
        "recreation": of_recreation,
        "release": of_release,
        "upgrades": of_upgrades,
    }
    for group in sys.argv[1:]:
        yield from groups[group]()


def passes(name, test):
    began = time.monotonic()
    try:
        test()
        print(f"ok {name}, {time.monotonic() - began:.0f} s", flush=True)
        return True
    except Exception as error:  # pylint: disable=broad-except
        print(f"FAILED {name}: {error}", flush=True)
        return False
    finally:
        clean()


def main():
    compose("build")
    processes = multiprocessing.get_context("fork")
    numbers = processes.Queue()
    for number in range(WORKERS):
        numbers.put(number + 1)
    with concurrent.futures.ProcessPoolExecutor(WORKERS, processes, lambda: Place.take(numbers.get())) as pool:
        results = [pool.submit(passes, name, test) for name, test in tests()]
    passed = sum(result.result() for result in results)
    print(f"deploy: {passed} passed, {len(results) - passed} failed")
    sys.exit(passed != len(results))


main()
