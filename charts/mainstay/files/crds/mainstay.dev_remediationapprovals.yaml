# Written by `mainstay crds`. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    mainstay.dev/schema: '12'
  name: remediationapprovals.mainstay.dev
spec:
  group: mainstay.dev
  names:
    categories:
    - mainstay
    kind: RemediationApproval
    plural: remediationapprovals
    shortNames:
    - rapp
    singular: remediationapproval
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.remediation.name
      name: Remediation
      type: string
    - jsonPath: .spec.approver
      name: Approver
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A user's approval of one remediation. It expires after 15 minutes.
        properties:
          spec:
            description: A user's approval of one remediation. It never changes, and expires after 15 minutes.
            properties:
              approver:
                description: The user who creates this object; an admission policy enforces it.
                maxLength: 512
                minLength: 1
                type: string
              comment:
                description: Why the user approves or rejects it.
                maxLength: 1024
                type: string
              reject:
                description: |-
                  Whether the user rejects the remediation: the step is not taken, even with other approvals, and no approval is
                  requested again for an hour.
                type: boolean
              remediation:
                description: The remediation. Its target, step, rules and policy never change.
                properties:
                  name:
                    description: Its name.
                    maxLength: 63
                    minLength: 1
                    type: string
                  uid:
                    description: 'Its uid: the approval is not valid for another remediation of the same name.'
                    maxLength: 36
                    minLength: 1
                    type: string
                required:
                - name
                - uid
                type: object
            required:
            - approver
            - remediation
            type: object
            x-kubernetes-validations:
            - message: 'an approval never changes: write a new one instead of changing this'
              rule: self == oldSelf
        required:
        - spec
        title: RemediationApproval
        type: object
    selectableFields:
    - jsonPath: .spec.remediation.uid
    served: true
    storage: true
