recorded:
  mnist-leak:
    - 'an AUC of {membership_auc(300)} by default, and {membership_auc(50)} with 50 rows'
constants: 0.6 10 25.5 30 64.5
