/**
 * The timings that safety rests on, in ms. Every other delay can only cost availability.
 *
 * quorate sends a refresh token again, or uses its successor after a resend, only when the earlier
 * request can't reach the server any more. Nothing tells it so, so it waits:
 *
 *     order        accepted            first byte        worker gives up    may send again
 *       |--------------|--------------------|-------------------|------------------|
 *       0    ORDER_ACCEPT_TIMEOUT  ORDER_SEND_TIMEOUT  + RESPONSE_TIMEOUT     REQUEST_LIFE
 *
 * - `ORDER_ACCEPT_TIMEOUT < ORDER_SEND_TIMEOUT`: a worker that accepts an order can still connect.
 * - `ORDER_SEND_TIMEOUT + RESPONSE_TIMEOUT + CLOCK_UNCERTAINTY + PEER_CLOCK_ERROR <= REQUEST_LIFE`:
 *   the worker has given up before any member's wait ends, by whichever clock that member counts.
 * - `LATE_ARRIVAL <= REQUEST_LIFE - RESPONSE_TIMEOUT`: the short wait never outlasts the long one.
 * - `RESEND_ASK < RESEND_DELAY <= WINDOW_MARGIN`: a resend that waits for the peers is still
 *   ordered within the server's grace window.
 *
 * The holder's resends after an error response or a broken connection don't wait
 * (`planner/early-resend.ts`). The use of their successor does.
 *
 * Members of all releases wait for each other's requests. So `REQUEST_LIFE` must never shrink, and
 * `ORDER_SEND_TIMEOUT` and `RESPONSE_TIMEOUT` must never grow. `test/core/refresh/timings.test.ts`
 * checks these relations.
 */

/**
 * A refresh worker rejects an order that is older than this when it arrives. Only a stopped process
 * or a sleeping machine delays an order for so long, and then the refresh lock may have been
 * replaced.
 */
export const ORDER_ACCEPT_TIMEOUT_MS = 5_000
/**
 * A request is sent within this time after its order, or never. It is measured in uptime, which
 * includes sleep and can't be set by a user, and allows for a few round trips on a slow network.
 */
export const ORDER_SEND_TIMEOUT_MS = 15_000
/** How long a refresh worker waits for the response. */
export const RESPONSE_TIMEOUT_MS = 120_000
/**
 * How long a request may still take to arrive after its worker has given up. This is used where
 * there is no time or no need for a longer wait.
 */
export const LATE_ARRIVAL_MS = 10_000
/** Responses that leave the server's time more uncertain than this are ignored. */
export const CLOCK_UNCERTAINTY_MS = 10_000
/** How wrong a peer's time may be: the message took time, and the Date header has whole seconds. */
export const PEER_CLOCK_ERROR_MS = 2_000
/** After this time, a request can't arrive any more. The guarantees state this assumption. */
export const REQUEST_LIFE_MS = 150_000
/** No resend is planned for this last part of a grace window, however short the window is. */
export const WINDOW_MARGIN_MS_MIN = 2_000
/** How long after its start an attempt to reach a quorum covers a step that can't be undone. */
export const CONFIRMATION_LIFE_MS = 30_000
/** How long that attempt may take if the step needs the quorum. It outlasts a call to the storage. */
export const CONFIRM_REQUIRED_MS = 25_000
/** How long it may delay a step that also goes on without a quorum. */
export const CONFIRM_OPTIONAL_MS = 10_000
/** How long a resend within a grace window waits for the peers. */
export const RESEND_ASK_MS_MAX = 1_000
/** How long a resend may be delayed that is due at the last usable moment of a grace window. */
export const RESEND_DELAY_MS_MAX = 2_000

/**
 * No probe postpones a resend beyond this time after the first failure, in ms. That leaves the
 * resend 20 s, before the members of all releases advise a takeover, which would race it.
 */
export const PROBING_MS = 130_000
