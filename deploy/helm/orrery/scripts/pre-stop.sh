# Holds a store that was told to stop until the others can do without it, for about $1 seconds at most.
# Readiness is not enough: a rolling update deletes the next pod even if another one has just failed.
end=$(($(date +%s) + $1))

# A store that has not joined has nothing that the others need.
[ -e "$ORRERY_DATA_DIR/IDENT" ] || exit 0

# Meanwhile the Service stops sending clients here. Those that lose their connection then find a store that runs.
sleep 3

until orrery ctl store can-stop --store "$ORRERY_ADVERTISE:7700" --wait --timeout 5; do
  # Without its Service, the release is being uninstalled, and the others will not return.
  getent hosts "${ORRERY_ADVERTISE#*.}" >/dev/null || exit 0
  [ "$(date +%s)" -lt "$end" ] || exit 1
  sleep 1
done
