# Takes the stores of the pods numbered $STORES and above out of the cluster. Pod N is $RELEASE-N.$DOMAIN.
#   drain:   runs before an upgrade or a rollback, while those pods still run, and moves their data to the others.
#   remove:  runs afterwards, and removes those stores for good.
# It asks the cluster which stores there are, so it needs no rights in Kubernetes, and finishes what an earlier run has left.
set -eu
phase=$1

resolves() { getent hosts "$1" >/dev/null; }

# A cluster that is down must not block the upgrade that repairs it.
if ! list=$(orrery ctl store list -o json); then
  if [ "$phase" = drain ] && resolves "$RELEASE-$STORES.$DOMAIN"; then
    echo "The cluster does not answer, so pod $RELEASE-$STORES cannot be drained. Repair the cluster before you lower \`stores\`." >&2
    exit 1
  fi
  echo "The cluster does not answer, so no store is drained or removed."
  exit 0
fi

# Each line has a pod's number, and the state and id of its store.
stores=$(echo "$list" | tr '}' '\n' |
  sed -n "s/.*\"address\":\"$RELEASE-\([0-9]*\)\.$DOMAIN:.*\"state\":\"\([a-z]*\)\".*\"store\":\([0-9]*\).*/\1 \2 \3/p")
if [ -z "$stores" ]; then
  echo "No store has an address under $DOMAIN. Restore the former value of \`clusterDomain\`." >&2
  exit 1
fi

departing=""
while read -r number state id; do
  if [ "$state" = tombstone ]; then
    continue
  elif [ "$number" -ge "$STORES" ]; then
    orrery ctl store drain --store "$id"
    departing="$departing $number:$id"
  elif [ "$state" = draining ] && [ "$phase" = drain ]; then
    echo "Pod $RELEASE-$number stays, so its drain is cancelled."
    orrery ctl store keep --store "$id"
  fi
done <<END
$stores
END

for store in $departing; do
  pod=$RELEASE-${store%:*} id=${store#*:}
  orrery ctl store drain --store "$id" --wait --timeout 600
  [ "$phase" = remove ] || continue
  # A store that is removed while it runs would join again under a new id. The first name shows that DNS works.
  echo "Waiting until pod $pod is gone."
  until resolves "$DOMAIN" && ! resolves "$pod.$DOMAIN"; do sleep 1; done
  orrery ctl store remove --store "$id"
  echo "Store $id of pod $pod is removed."
done
