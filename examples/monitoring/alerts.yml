# Alert rules for quorate's metrics, which `quorate gateway` serves at /metrics. In prometheus.yml:
#
#   rule_files: [alerts.yml]
#   scrape_configs:
#     - job_name: quorate
#       scrape_interval: 15s # failures are counted per minute, which needs several scrapes a minute
#       authorization: { credentials_file: secret } # (umask 077; quorate gateway secret prometheus --look > secret)
#       static_configs: [{ targets: ["127.0.0.1:7867"] }]
#
# All processes of a profile report the same member, so no rule sums over instances.
groups:
  - name: quorate
    rules:
      # The second half also catches a new error code, whose series has no increase yet.
      - alert: TokenRefreshFailures
        expr: >
          sum without (error_code) (increase(token_refresh_failures_total[1m])) > 5
          or sum without (outcome) (increase(quorate_refreshes_total{outcome!="granted"}[1m])) > 5
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: {{ printf `%.0f` $value }} token refreshes failed within a minute"
          description: "token_refresh_failures_total has the causes, by error_code. The current access token is served until it expires."

      # A token is refreshed after 60 to 75 % of its lifetime. More than three refreshes per lifetime mean that a
      # client rejects valid tokens, forces refreshes, or asks for a longer lifetime than the server grants.
      - alert: TokenRefreshRateHigh
        expr: >
          sum without (source) (rate(quorate_tokens_total[1h])) * quorate_token_lifetime_seconds > 3
          and sum without (source) (increase(quorate_tokens_total[1h])) > 5
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: {{ printf `%.0f` $value }} new tokens per token lifetime"
          description: "Look for a client that asks for a new token with every call (mode force, rejected, a large minTtlMs)."

      - alert: TokenInDoubt
        expr: quorate_in_doubt_seconds > 60
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the outcome of a refresh has been unknown for {{ $value | humanizeDuration }}"
          description: "`quorate status` names the device that may have the new token. Start it before the current token expires."

      # An idle cluster sends no heartbeats, so the loss may only show at the next refresh.
      - alert: QuorumLost
        expr: quorate_quorum == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has no quorum"
          description: "The shared login can't be refreshed until more members are reachable. See `quorate devices`."

      # A call has already failed when this gauge rises.
      - alert: StandbyLoginNeeded
        expr: quorate_standby_needed == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no quorum and no valid token"
          description: "Start other members, or run `quorate login --standby` on this one."

      - alert: LoginNeeded
        expr: quorate_stage{stage="relogin"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: a new login is needed"
          description: "`quorate status` says why, and whether opening a device would save the login."
