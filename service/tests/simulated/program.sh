# The program under `regent lead`. A child does the work and ignores SIGTERM, so only SIGKILL for the whole group ends it.
# It inherits the descriptor 3, on which no data ever arrives.
(
    trap '' TERM
    echo "begins in epoch $REGENT_EPOCH"
    while true; do
        read -r -t 0.02 -u 3
        echo "works in epoch $REGENT_EPOCH"
    done
) &
wait $!
