#!/usr/bin/env bash
# Fuzzes on twenty machines of a Slurm cluster. Submit it where the scenarios are:
#
#   job=$(sbatch --parsable fuzz.sbatch)
#   job=${job%%;*}
#   sbatch --dependency=afterany:"$job" --wrap "interregnum report fuzz/* --campaign $job --out fuzz-report"
#
# A task that Slurm starts again goes on where it was killed. The next night, findings are tried first.
# Reductions may go on for a further tenth of the time of --for, so the time limit is longer.
#SBATCH --job-name=fuzz
#SBATCH --array=0-19
#SBATCH --cpus-per-task=8
#SBATCH --time=09:00:00
#SBATCH --requeue
#SBATCH --open-mode=append

# The id of the job names the campaign and chooses its seeds.
exec interregnum fuzz ${SCENARIOS:-scenarios} --for "${FOR:-8h}" --campaign "$SLURM_ARRAY_JOB_ID" \
    --shard auto/20 --out "fuzz/$SLURM_ARRAY_TASK_ID" --resume
