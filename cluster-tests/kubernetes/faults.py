"""Steps that restart or break a cluster of three. Each returns when the cluster is well again."""

import name_server
from calls import REFUSED, fetch, note, until
from release import CHART, Release

# The command of the manual.
UPGRADE = ("upgrade", "rollcall", CHART, "--reuse-values")


def upgrade(release: Release) -> None:
    secrets, images = release.secrets(), release.images()
    release.helm(*UPGRADE)
    release.wait_until_well(3)
    assert not set(images) & set(release.images()), "a pod has the former image"
    assert release.secrets() == secrets, "the upgrade has changed the secret"


def restart(release: Release) -> None:
    release.kubectl("rollout", "restart", "statefulset/rollcall")
    release.wait_until_well(3)


def delete_pods(release: Release, *names: str) -> None:
    note(f"{release.namespace}: deleting {', '.join(names)}")
    release.kubectl("delete", "pod", "--wait=false", *names)


def delete_busiest_pod(release: Release) -> None:
    names = [pod["metadata"]["name"] for pod in release.pods()]
    connections = dict(zip(names, release.gauges("rollcall_naming_connections"), strict=True))
    delete_pods(release, max(connections, key=connections.__getitem__))
    release.wait_until_well(3)


def lose_volume(release: Release) -> None:
    def members() -> set[str]:
        return {member["id"] for member in release.store(release.ready_nodes()[0])["members"]}

    before = members()
    release.kubectl("delete", "pvc", "--wait=false", "data-rollcall-0")
    delete_pods(release, "rollcall-0")
    release.wait_until_well(3)
    assert len(members() - before) == 1, "the store has no new member, so the volume was not lost"


def delete_all_pods(release: Release, stale: list[int]) -> None:
    """DNS gives old answers for the pods with the numbers `stale`, for as long after their end as it can."""
    node = release.ready_nodes()[0]

    def has_stopped() -> bool:
        try:
            fetch(f"http://{node}/nacos/v2/console/health/readiness")
        except REFUSED:
            return True
        return False

    delete_pods(release, "rollcall-0", "rollcall-1", "rollcall-2")
    until("the nodes stop", has_stopped, pause=0.1)
    name_server.cache_anew([f"rollcall-{number}.rollcall-members.{release.namespace}.svc" for number in stale])
    release.wait_until_well(3)


def limit_cpu(release: Release) -> None:
    release.apply("resources.limits.cpu=100m")
    release.wait_until_well(3)
