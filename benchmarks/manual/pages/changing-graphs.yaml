recorded:
  changing-graphs:
    - '| static directed ring | 1 | {predicted_noise_floor_rms("directed ring")} | {equilibrium_error_rms("directed ring")}'
    - '| one-peer exponential | 1 | {predicted_noise_floor_rms("one-peer exponential")} | {equilibrium_error_rms("one-peer exponential")}'
    - '| random matchings | 1 | {predicted_noise_floor_rms("random matchings")} | {equilibrium_error_rms("random matchings")}'
    - '| static 4-regular | 4 | {predicted_noise_floor_rms("static 4-regular")} | {equilibrium_error_rms("static 4-regular")}'
    - '| random 4-regular | 4 | {predicted_noise_floor_rms("random 4-regular")} | {equilibrium_error_rms("random 4-regular")}'
    - '| random 4-out | 4 | {predicted_noise_floor_rms("random 4-out")} | {equilibrium_error_rms("random 4-out")}'
