recorded:
  messages-digits:
    - '| 200 independent rows, plain (default) | {bytes("default") / messages("default")} | {equilibrium_error_rms("default")} | {nash_gap_max("default")} | {accuracy_mean("default")}'
    - '| 40 stratified rows, compact | {bytes("small") / messages("small")} | {equilibrium_error_rms("small")} | {nash_gap_max("small")} | {accuracy_mean("small")}'
    - '| 92 stratified rows, compact | {bytes("advised stratified") / messages("advised stratified")} | {equilibrium_error_rms("advised stratified")} | {nash_gap_max("advised stratified")} | {accuracy_mean("advised stratified")}'
    - '| 1,286 independent rows, compact | {bytes("advised independent") / messages("advised independent")} | {equilibrium_error_rms("advised independent")} | {nash_gap_max("advised independent")} | {accuracy_mean("advised independent")}'
  communication:
    - 'independent rows need {np.nanmin(points.bytes_to_target("independent")) / 1e6} MB, and stratified rows {np.nanmin(points.bytes_to_target("stratified")) / 1e3} kB, or {np.nanmin(points.bytes_to_target("stratified in 16 bits")) / 1e3} kB'
    - 'parameters would need {mean(trials.averaging_bytes()) / 1e3}'
constants: 0.002 0.001
