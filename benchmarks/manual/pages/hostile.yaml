recorded:
  byzantine-defences:
    - '| ring | {predicted_noise_floor_rms("ring", "none")} | {honest_error_rms("ring", "none")} | {honest_error_rms("ring", "screen")} | {honest_error_rms("ring", "trust")} | {honest_error_rms("ring", "clip")} |'
    - '| small world | {predicted_noise_floor_rms("small world", "none")} | {honest_error_rms("small world", "none")} | {honest_error_rms("small world", "screen")} | {honest_error_rms("small world", "trust")} | {honest_error_rms("small world", "clip")} |'
    - '| complete | {predicted_noise_floor_rms("complete", "none")} | {honest_error_rms("complete", "none")} | {honest_error_rms("complete", "screen")} | {honest_error_rms("complete", "trust")} | {honest_error_rms("complete", "clip")} |'
    - 'last ten rounds, `screen` rejects {100 * trials.byzantine_rejected("screen")} % of poisoned and {100 * trials.honest_rejected("screen")}'
  byzantine-limits:
    - 'classes per player, `screen` rejects {100 * honest_rejected("label skew")} % of honest messages at its default `limit` of 0, and {100 * honest_rejected("label skew with limit")}'
    - '0.25 causes an error of {honest_error_rms("small shift")}'
    - 'IID digits, `screen` rejects only {100 * byzantine_rejected("flipped labels")}'
    - 'riders cause an error of {honest_error_rms("free rider")}, and mute players {honest_error_rms("mute")}'
constants: 0.1 0.19 0.2 0.25
