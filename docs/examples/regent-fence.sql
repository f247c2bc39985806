-- Makes PostgreSQL refuse the former leaders of a role. Load this file once, and begin each transaction with:
--
--     SELECT regent_fence('backup', :epoch);
--
-- The epoch is REGENT_EPOCH, as in `psql -v epoch="$REGENT_EPOCH"`. The call protects only the transaction that contains it, so
-- put it after BEGIN. The caller needs SELECT, INSERT and UPDATE on the table.
--
-- The role's row stays locked until the transaction ends. So the transactions of one role run one after the other, and a new leader
-- waits for an open transaction of the old one. To limit that wait, set `idle_in_transaction_session_timeout` and
-- `statement_timeout` for the database user.

-- The schema is named, so that callers with different search paths use the same table.
CREATE TABLE IF NOT EXISTS public.regent_epochs (
    role text PRIMARY KEY,
    -- The highest epoch seen. After `regent init --again`, it needs more than 32 bits.
    epoch bigint NOT NULL
);

-- Raises the error RG001 if a higher epoch of the role was seen. Otherwise records the epoch.
-- The function is not STRICT, because a null argument must fail instead of skipping the check.
CREATE OR REPLACE FUNCTION public.regent_fence(role text, epoch bigint) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
    highest bigint;
BEGIN
    -- One statement locks and compares, even if two leaders make the role's first call at once.
    INSERT INTO public.regent_epochs AS seen VALUES (regent_fence.role, regent_fence.epoch)
    ON CONFLICT ON CONSTRAINT regent_epochs_pkey DO UPDATE SET epoch = greatest(seen.epoch, excluded.epoch)
    RETURNING seen.epoch INTO highest;

    IF highest > regent_fence.epoch THEN
        RAISE EXCEPTION 'epoch % of role % is stale: epoch % was seen', regent_fence.epoch, regent_fence.role, highest
            USING ERRCODE = 'RG001';
    END IF;
END
$$;
